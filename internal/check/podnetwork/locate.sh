# Read-only. Prints this host's settings for pods, and the network of the first of some pods that has a process here.
# $1: how many seconds to wait for one; the rest: the pods' UIDs.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
end=$(($(date +%s) + $1))
shift
frame "missing"
for tool in bash curl ip nsenter; do command -v $tool >/dev/null || { echo $tool; frame_end; exit 0; }; done

find_pod() {
	own=$(readlink /proc/self/ns/net)
	for uid; do
		# The systemd cgroup driver writes the dashes of a UID as underscores.
		for pid in $(grep -ls "pod$(echo "$uid" | tr - .)" /proc/[0-9]*/cgroup | cut -d/ -f3 | sort -n); do
			[ "$(readlink "/proc/$pid/ns/net")" != "$own" ] || continue
			# A container that is being created still has the host's root, and with it the host's resolv.conf.
			[ "$(stat -Lc %d:%i "/proc/$pid/root")" != "$(stat -c %d:%i /)" ] || continue
			addresses=$(nsenter -t "$pid" -n ip -o address show dev eth0 scope global -tentative | awk '{ print $4 }')
			[ -z "$addresses" ] || return 0
		done
	done
	return 1
}
found=yes
until find_pod "$@" 2>/dev/null; do
	[ "$(date +%s)" -lt $end ] || { found=; break; }
	sleep 0.2
done
if [ -n "$found" ]; then
	frame "uid"; echo "$uid"
	frame "pid"; echo "$pid"
	frame "addresses"; echo "$addresses"
	frame "mtu"; nsenter -t "$pid" -n ip -o link show dev eth0 | sed -n 's/.* mtu \([0-9]*\) .*/\1/p'
	frame "resolv"; timeout 2 head -c 8192 "/proc/$pid/root/etc/resolv.conf" 2>/dev/null | grep -E '^(nameserver|search)[[:space:]]'
fi

frame "cni"
for f in "$AT_CNI_CONF"/*; do
	case $f in *.conf | *.conflist | *.json) grep -o '"type" *: *"[^"]*"' "$f"; break ;; esac
done
frame "bridge"; ip -o address show dev cni0 scope global 2>/dev/null | awk '{ print $4 }'
for key in net.ipv4.ip_forward net.ipv6.conf.all.forwarding net.bridge.bridge-nf-call-iptables; do
	frame $key; cat "/proc/sys/$(echo $key | tr . /)" 2>/dev/null
done
frame_end
