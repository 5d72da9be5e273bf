# Prints the HostInfo. Its arguments are pairs of a component name and a PID.
! systemd-detect-virt -qc || echo container=yes
! command -v nft >/dev/null || echo nft=yes
echo "boot=$(cat /proc/sys/kernel/random/boot_id)"; echo "name=$(uname -n)"; echo "up=$(cut -d' ' -f1 /proc/uptime)s"
sed -n 's/^some .*total=\(.*\)/waited=\1us/p' /proc/pressure/cpu 2>/dev/null || true
systemctl show -p InactiveExitTimestampMonotonic -p ActiveEnterTimestampMonotonic $UNIT_API_SERVER |
	awk -F= '{at[$1] = $2} END {printf "started=%.0fus\n", at["ActiveEnterTimestampMonotonic"] - at["InactiveExitTimestampMonotonic"]}'
for f in $AT_FAULTS/*; do [ ! -e "$f" ] || echo left=yes; done
while [ $# -gt 1 ]; do
	cat "/proc/$2/environ" "/proc/$2/cmdline" 2>/dev/null | tr '\0' ' ' | sed 's/ETCD_ELECTION_TIMEOUT/--election-timeout/' |
		grep -oE -e '--(election-timeout|node-monitor-[a-z-]*|leader-elect-[a-z-]*|etcd-readycheck-timeout)[= ][0-9][0-9a-z.]*' \
			-e --leader-elect=false | sed "s,--,$1/,; s, ,=,"
	shift 2
done
