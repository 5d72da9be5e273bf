# Prints the facts about the distribution's containerd: whether quorate's unit runs it or, on a new host that needs it, whether it could.
frame "containerd-package"
f=$AT_UNITS/$UNIT_CONTAINERD.service
if [ -e $AT_MARKER ]; then
	[ -e $AT_BIN/containerd ] || [ ! -f $f ] || [ "$(grep -c -e '^X-Quorate=' -e '^ExecStart=/usr/bin/containerd ' $f)" != 2 ] || echo "used yes"
elif [ -n "${OLD_KUBELET:-}" ] && [ ! -e $AT_KUBELET_CONF ]; then
	if [ -x /usr/bin/containerd ]; then
		/usr/bin/containerd --version | awk '{ print "version", $3 }'
		! systemctl is-active -q docker.service || echo "docker yes"
		if [ ! -s $AT_CONTAINERD_CONFIG ]; then :; elif command -v dpkg-query >/dev/null; then
			dpkg-query -W -f '${Conffiles}\n' 'containerd*' | grep -qF "$(md5sum <$AT_CONTAINERD_CONFIG | cut -c 1-32)"
		else
			! rpm -Vf --nomtime $AT_CONTAINERD_CONFIG | grep -qF $AT_CONTAINERD_CONFIG
		fi || echo "edited yes"
	else
		timeout 3 apt-cache policy containerd | sed -n 's/^ *Candidate: /version /p'
	fi 2>/dev/null
fi
# The checksum of containerd's drop-ins, whoever installed it.
frame "containerd-drop-ins"
for f in "$AT_CONTAINERD_DROP_INS"/*.toml; do [ ! -f "$f" ] || { cat "$AT_CONTAINERD_DROP_INS"/*.toml 2>/dev/null | cksum; break; }; done
