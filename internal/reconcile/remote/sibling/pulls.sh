# Prints what a node's image pulls depend on, apart from containerd's configuration files. Read-only.
process() { echo "/proc/$(systemctl show -p MainPID "$1.service" | cut -d= -f2-)"; }
words() { [ ! -e "$1" ] || tr '\0' '\n' <"$1"; }
variable() { words "$1/environ" | sed -n "s/^$2=//p"; }
runtime=$(process $UNIT_CONTAINERD) kubelet=$(process $UNIT_KUBELET)
frame "runtime"; words "$runtime/cmdline"
frame "version"; ! grep -qsx containerd "$runtime/comm" || "$runtime/exe" --version 2>/dev/null || true
frame "kubelet"; words "$kubelet/cmdline"
frame "proxy"; words "$runtime/environ" | grep -iE '^(https?|no)_proxy='
frame "hosts"; cat /etc/hosts
frame "logins" # the kubelet uses the first one
for d in $AT_KUBELET_DATA "$kubelet/cwd" "$(variable "$kubelet" HOME)/.docker" /.docker; do
	[ ! -f "$d/config.json" ] || { cat "$d/config.json"; break; }
done
# The CAs that were added to the distribution's, which are links and bundles.
{
	find -L /usr/local/share/ca-certificates -type f -name '*.crt'
	find -L /etc/pki/ca-trust/source/anchors /etc/pki/trust/anchors -maxdepth 1 -type f
	variable "$runtime" SSL_CERT_FILE
	{ variable "$runtime" SSL_CERT_DIR | grep . || echo "$1"; } | tr : '\n' | while IFS= read -r d; do
		[ -z "$d" ] || find "$d/" -maxdepth 1 -type f ! -name ca-certificates.crt ! -name 'ca-bundle.*'
	done
} 2>/dev/null | sort -u | while IFS= read -r f; do
	[ ! -f "$f" ] || { frame "ca $f"; cat "$f"; }
done
frame_end
