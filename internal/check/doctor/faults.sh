# Read-only. Prints what can make a step fail on this host: its disks, its runtime, and how its kubelet treats swap.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
dirs="$AT_ETCD_DATA $AT_KUBELET $AT_CONTAINERD_ROOT $AT_POD_LOGS $AT_STATE $AT_SNAPSHOTS"
mounts=$(timeout 3 df --output=file,target $AT_KUBERNETES $AT_KUBELET_DATA $dirs 2>/dev/null | sed '1d; s/  */ /')
frame "mounts"; echo "$mounts"
frame "disks"; echo "$mounts" | cut -s -d ' ' -f 2- | sort -u | timeout 3 xargs -r -d '\n' stat -f -c '%n %S %a %b %d %c'
frame "run"; stat -f -c '%n %S %a %b %d %c' /run
frame "read-only"; timeout 3 find -H $dirs $AT_KUBELET_DATA/pods -maxdepth 0 ! -writable 2>/dev/null
# A responsive runtime closes the connection at once, because it speaks only gRPC. curl exits with 28 on a timeout.
frame "runtime"; curl -qs --noproxy '*' -m 5 -o /dev/null --unix-socket $AT_CONTAINERD_SOCKET http://runtime/; echo $?

main_pid() { timeout 3 systemctl show -p MainPID "$1" 2>/dev/null | cut -d= -f2-; }
arguments() { tr '\0' ' ' 2>/dev/null <"/proc/$1/cmdline"; echo; }
# flag_value PATTERN: prints the last value of a flag in the standard input.
flag_value() { grep -oE -- "(^|[ \"'=])($1)[= ]+[^ \"';]+" | sed '$!d; s/.*[= ]//'; }
# The flags of the running kubelet, and those of its next start.
kubelet_flags=$(
	arguments "$(main_pid $UNIT_KUBELET)"
	unit=$(timeout 3 systemctl show -p ExecStart -p Environment -p EnvironmentFiles $UNIT_KUBELET 2>/dev/null)
	echo "$unit"
	echo "$unit" | sed -n 's/^EnvironmentFiles*=\([^ ]*\).*/\1/p' | xargs -r grep -hsv '^ *[#;]'
)
# The swap in /etc/fstab that exists and is not masked, unless the kubelet's unit turns it off.
swap_at_boot=$(
	exec 2>/dev/null
	grep -qw swap /etc/fstab || exit
	timeout 3 systemctl cat $UNIT_KUBELET | grep -q '^ExecStartPre.*swapoff' && exit
	masked() { timeout 3 systemctl is-enabled "$1" | grep -qx masked; }
	masked swap.target && exit
	awk '$1 !~ /^#/ && $3 == "swap" && $4 !~ /noauto/ { gsub(/["\047]/, "", $1); print $1 }' /etc/fstab | while read -r device; do
		case $device in UUID=*) device=/dev/disk/by-uuid/${device#*=} ;; *=*) device=$(timeout 3 findfs "$device") ;; esac
		if [ -e "$device" ] && ! masked "$(systemd-escape --path "$device").swap"; then echo "$device"; fi
	done
)
if [ -n "$swap_at_boot$(sed 1d /proc/swaps 2>/dev/null)" ]; then
	frame "swap-at-boot"; echo "$swap_at_boot"
	frame "swap-flag"; echo "$kubelet_flags" | flag_value --fail-swap-on
	conf=$(echo "$kubelet_flags" | flag_value --config) more=$(echo "$kubelet_flags" | flag_value --config-dir) n=0
	for f in "${conf:-$AT_KUBELET_CONFIG}" ${more:+"$more"/*.conf}; do
		[ -s "$f" ] || continue
		frame "kubelet-config $n"; cat "$f"; n=$((n + 1))
	done
fi
# The pods' cgroup shows which driver the kubelet really uses: since 1.31, it may have asked the runtime.
cgroups=/sys/fs/cgroup; [ -f $cgroups/cgroup.controllers ] || cgroups=$cgroups/memory
pid=$(main_pid $UNIT_CONTAINERD)
if [ -d $cgroups/kubepods.slice ] && [ ! -d $cgroups/kubepods ] && grep -qsx containerd "/proc/$pid/comm" &&
	! echo "$kubelet_flags" | grep -q cri-docker; then
	conf=$(arguments "$pid" | flag_value '-c|--config')
	if dump=$(timeout 3 "/proc/$pid/exe" ${conf:+--config "$conf"} config dump 2>/dev/null) &&
		! echo "$dump" | grep -qiE "systemd_?cgroup = true|^disabled_plugins.*cri['\"]"; then
		frame "cgroupfs"; echo "${conf:=$AT_CONTAINERD_CONFIG}"
		grep -so '^ *SystemdCgroup *= *false' "$conf"
	fi
fi
