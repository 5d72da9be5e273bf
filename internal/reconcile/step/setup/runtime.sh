# Checks that the host's own container runtime is configured for the kubelet, and links missing CNI plugins into its plugin directory.
# $1: the sandbox image; $2: "yes" if quorate manages the pod network; $3: the plugins. Needs service.Runtime.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ctr="$AT_BIN/ctr -a $AT_CONTAINERD_SOCKET -n k8s.io"
bad() {
	echo "the host's own $UNIT_CONTAINERD $1" >&2
	exit 1
}
# Get the runtime's configuration, and the names of its settings.
if [ $UNIT_CONTAINERD = crio ]; then
	dump=$(curl -qsf --noproxy '*' -m 10 --unix-socket $AT_CONTAINERD_SOCKET http://localhost/config) || bad "does not report its configuration (crio status config)"
	cri_hint='check its log' systemd='cgroup_manager = "systemd"' where=''
	pause_in=pause_image pause_is=pause_image conf_in=network_dir conf_is=network_dir bin_in=plugin_dirs
else
	pid=$(systemctl show -p MainPID $UNIT_CONTAINERD | cut -d= -f2-)
	conf=$(tr '\0' '\n' <"/proc/$pid/cmdline" | awk '/^(-c|--config)$/ { getline; print; exit } sub(/^--config=/, "") { print; exit }')
	dump=$("/proc/$pid/exe" ${conf:+--config "$conf"} config dump) || bad "does not report its configuration (containerd config dump)"
	cri_hint='remove cri from disabled_plugins in its configuration, and restart it'
	systemd='SystemdCgroup = true' where=' in the options of runc' pause_in='sandbox\|sandbox_image' pause_is='sandbox (before 2.0: sandbox_image)'
	conf_in=conf_dir conf_is=conf_dir bin_in='bin_dirs\|bin_dir'
fi

# value NAME: prints the first non-empty value of a setting, without a trailing slash.
value() { printf '%s\n' "$dump" | sed -n "s/^ *\($1\) = \[\{0,1\}['\"]\([^'\"]\{1,\}\)['\"].*/\2/p" | sed '1!d; s|/$||'; }

if [ -n "$crictl" ]; then
	serves_cri() { timeout 20 "$crictl" -r "$cri" -i "$cri" info; }
	obtain() { [ -n "$(runtime images -q "$1")" ] || timeout 60 "$crictl" -r "$cri" -i "$cri" pull "$1"; }
else # see old_containerd
	serves_cri() { timeout 20 $ctr plugins ls | grep -E ' cri .* ok *$'; }
	obtain() { $ctr images ls -q | grep -xF "$1" || timeout 60 $ctr images pull --local "$1"; }
fi

serves_cri >/dev/null 2>&1 || bad "does not respond to CRI requests; $cri_hint"
case $dump in *"$systemd"*) ;; *)
	bad "does not use the systemd cgroup driver, as the kubelet does; set $systemd$where, and restart it" ;;
esac
pause=$(value "$pause_in")
if [ "$pause" != "$1" ] && ! obtain "$pause" >/dev/null 2>&1; then
	bad "starts pods with the image $pause, which it neither has nor can pull; set $pause_is to $1, which quorate provides, and restart it"
fi
[ "$2" = yes ] || exit 0

c=$(value "$conf_in")
[ "$c" = $AT_CNI_CONF ] || bad "reads networks from $c; set $conf_is to $AT_CNI_CONF, and restart it"
first=$({ ls $AT_CNI_CONF 2>/dev/null; echo ${AT_CONFLIST##*/}; } | grep -E '\.(conf|conflist|json)$' | sort | head -n 1)
[ "$first" = ${AT_CONFLIST##*/} ] || bad "uses the network in $AT_CNI_CONF/$first instead of quorate's; move that file away, or set network.cni: none"
dir=$(value "$bin_in")
for p in $3; do
	[ ! -e "$dir/$p" ] || continue
	case " $AT_CNI_OTHERS " in *" $dir "*) ;; *) bad "looks for network plugins in $dir, and $p is missing; install it" ;; esac
	mkdir -p "$dir" && ln -sfn "$AT_CNI_BIN/$p" "$dir/$p" || exit 1
done
