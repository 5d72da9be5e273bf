# Read-only. Prints this host's pod network settings, and the network of the first of the given pods that has a process here.
# $1: the number of retries, at five a second; the rest: patterns that match the pods' cgroups.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
tries=$1
shift
frame "missing"
for tool in bash curl ip nsenter; do command -v $tool >/dev/null || { echo $tool; frame_end; exit 0; }; done

# oldest_first: turns paths of cgroup files into PIDs, ordered by start time. A pod's oldest process is the least likely to exit.
oldest_first() { sed 's/cgroup$/stat/' | xargs -r cat | sed 's/ (.*)//' | sort -n -k 21,21 | cut -d ' ' -f 1; }

find_pod() {
	for cgroup; do
		for pid in $(grep -ls "$cgroup" /proc/[0-9]*/cgroup | oldest_first); do
			[ ! "/proc/$pid/ns/net" -ef /proc/self/ns/net ] || continue
			# A container that is being created still has the host's root, and with it the host's resolv.conf.
			[ ! "/proc/$pid/root" -ef / ] || continue
			addresses=$(nsenter -t "$pid" -n ip -o address show dev eth0 scope global -tentative | awk '{ print $4 }')
			[ -z "$addresses" ] || return 0
		done
	done
	return 1
}

# lacks_hairpin PID: its pod is on a bridge that does not send packets back to it. A bridge in promiscuous mode (flag 256) always does.
lacks_hairpin() {
	peer=$(nsenter -t "$1" -n ip -o link show dev eth0 | sed -n 's/^[0-9]*: eth0@if\([0-9]*\):.*/\1/p')
	port=$(grep -lx "$peer" /sys/class/net/*/ifindex) || return 1
	port=${port%/*}/brport
	grep -qx 0 "$port/hairpin_mode" && [ $(($(cat "$port/bridge/flags") & 256)) = 0 ]
}
found=yes
until find_pod "$@" 2>/dev/null; do
	[ $((tries -= 1)) -ge 0 ] || { found=; break; }
	sleep 0.2
done
if [ -n "$found" ]; then
	frame "cgroup"; echo "$cgroup"
	frame "pid"; echo "$pid"
	frame "addresses"; echo "$addresses"
	frame "mtu"; nsenter -t "$pid" -n ip -o link show dev eth0 | sed -n 's/.* mtu \([0-9]*\) .*/\1/p'
	frame "hairpin"; ! lacks_hairpin "$pid" 2>/dev/null || echo off
	frame "resolv"; timeout 2 head -c 8192 "/proc/$pid/root/etc/resolv.conf" 2>/dev/null | grep -E '^(nameserver|search)[[:space:]]'
fi

frame "cni"
for f in "$AT_CNI_CONF"/*; do
	case $f in *.conf | *.conflist | *.json) grep -o '"type" *: *"[^"]*"' "$f"; break ;; esac
done
for f in /etc/resolv.conf /run/systemd/resolve/resolv.conf; do
	frame $f; sed -n 's/^search[[:space:]]//p' $f 2>/dev/null | tail -n 1
done
frame "bridge"; ip -o address show dev cni0 scope global 2>/dev/null | awk '{ print $4 }'
for key in net/ipv4/ip_forward net/ipv6/conf/all/forwarding net/bridge/bridge-nf-call-iptables; do
	frame $key; cat /proc/sys/$key 2>/dev/null
done
frame_end
