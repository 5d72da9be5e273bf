# Runs one fault in a transient unit. "hold" injects it, and keeps running until quorate has sent no heartbeat for $SILENCE seconds.
# systemd runs "undo" however the unit stops. No fault survives a reboot.
# quorate sets ACTION and ID; the target in UNIT, PID or PODS; ALL, to include every process of the unit; UNITS, the units that were
# running before; and DEVICE, PEERS and VIP for network faults.
set -eu
cd "${0%/*}"
table=quorate_drill_$ID

# pids: prints the target's current processes. It matches the cgroup too, because a workload may run a binary of the same name.
pids() {
	if [ -n "$UNIT" ] && [ -z "$ALL" ]; then
		systemctl show -p MainPID "$UNIT" | cut -d= -f2- | grep -vx 0 || true
	elif [ -s name ] && [ -s group ]; then
		for p in $(grep -lsxFf name /proc/[0-9]*/comm | cut -d/ -f3); do
			! grep -qsEf group "/proc/$p/cgroup" || echo "$p"
		done
	fi
}
signal() { for p in $(pids); do kill "-$1" "$p" 2>/dev/null || true; done; }

# limit_file_size LIMIT: sets the target's file size limit. It first tries as the process's own user, who needs no capability for that.
limit_file_size() {
	for p in $(pids); do
		setpriv --reuid "$(stat -c %u "/proc/$p")" --regid "$(stat -c %g "/proc/$p")" --clear-groups prlimit --pid "$p" "--fsize=$1:" ||
			prlimit --pid "$p" "--fsize=$1:" || [ ! -e "/proc/$p" ] || return
	done
}

# drop: drops packets on the cluster's interface, except for SSH, DHCP and IPv6 neighbor discovery.
drop() {
	ssh=$({ echo 22; ss -Htanp | awk '/"(sshd|dropbear)/ {sub(/.*:/, "", $4); print $4}'; } | sort -u | paste -sd,)
	spare="udp dport { 67, 68, 546, 547 } accept; icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, nd-router-advert } accept"
	from=drop to=drop
	[ -z "$PEERS" ] || from= to=
	for a in $PEERS; do
		case $a in *:*) ip=ip6 ;; *) ip=ip ;; esac
		from="$from$ip saddr $a drop; " to="$to$ip daddr $a drop; "
	done
	{
		echo "table inet $table {
			chain in { type filter hook prerouting priority -300; iifname != \"$DEVICE\" accept; tcp dport { $ssh } accept; $spare; $from
			}
			chain out { type filter hook postrouting priority -300; oifname != \"$DEVICE\" accept; tcp sport { $ssh } accept; $spare; $to
			}
		}"
		# An isolated host must not respond for the virtual IP either.
		case $VIP in
		*:*) echo "insert rule inet $table out ip6 saddr $VIP drop" ;;
		?*) echo "table arp $table { chain out { type filter hook output priority 0; arp saddr ip $VIP drop; }; }" ;;
		esac
	} | nft -f -
	# Announcements of the virtual IP bypass those hooks. Dropping them needs the egress hook of Linux 5.16.
	[ -z "$VIP" ] || {
		case $VIP in *:*) rule="ip6 saddr $VIP drop" ;; *) rule="arp saddr ip $VIP drop" ;; esac
		echo "table netdev $table { chain out { type filter hook egress device \"$DEVICE\" priority 0; $rule; meta l4proto 112 drop; }; }" | nft -f - || true
	}
}

# set_clock OFFSET: computes the time from the recorded boot time, so that it is idempotent.
set_clock() { date -s "@$(awk -v boot="$(cat boot)" -v by="$1" '{printf "%.2f", boot + $1 + by}' /proc/uptime)" >/dev/null; }

inject() {
	if [ -n "$PODS" ]; then
		echo coredns >name; echo "$PODS" | tr ' -' '\n.' >group
	elif [ -n "$PID" ]; then
		cat "/proc/$PID/comm" >name; grep -oE 'pod[0-9a-f_-]{32,}|/[^/]*\.service$' "/proc/$PID/cgroup" | tail -n 1 >group
	fi
	[ -z "$UNIT$PID$PODS" ] || [ -n "$(pids)" ] || { echo "its process was not found" >&2; exit 1; }
	case $ACTION in
	stop)
		if [ -n "$UNIT" ]; then systemctl stop --no-block "$UNIT"; return; fi
		[ -n "$PODS" ] || systemctl stop $UNIT_KUBELET
		signal TERM ;;
	kill | crash) signal KILL ;;
	hang) signal STOP ;;
	cut | partition) drop ;;
	disk-full) limit_file_size 0 ;;
	disk-slow)
		of=$(sed 's,.*/,,' "/proc/$(pids | head -n 1)/cgroup")
		[ -z "$(systemctl show -p IOWriteIOPSMax "$of" | cut -d= -f2-)" ] || { echo "$of already has a write limit" >&2; exit 1; }
		echo "$of" >slowed
		systemctl set-property --runtime "$of" "IOWriteIOPSMax=$AT_ETCD_LOG 10"
		grep -q wiops=10 "/sys/fs/cgroup$(systemctl show -p ControlGroup "$of" | cut -d= -f2-)/io.max" ||
			{ echo "the disk of $AT_ETCD_LOG cannot be throttled" >&2; exit 1; } ;;
	clock)
		for u in systemd-timesyncd chrony chronyd ntp ntpd ntpsec; do ! systemctl -q is-active $u || echo $u; done >clocks
		xargs -r systemctl stop <clocks
		awk -v now="$(date +%s.%N)" '{printf "%.2f", now - $1}' /proc/uptime >boot
		set_clock -120 ;;
	esac
}

case $1 in
hold)
	exec 2>said
	inject
	: >made
	quiet=0
	while [ $quiet -lt "$SILENCE" ] && sleep 1; do
		if [ -s alive ]; then : >alive; quiet=0; else quiet=$((quiet + 1)); fi
		case $ACTION in
		crash) signal KILL ;;
		disk-full) limit_file_size 0 ;;
		esac
	done ;;
undo)
	case $ACTION in
	hang) signal CONT ;;
	cut | partition) for of in inet arp netdev; do ! nft list table $of "$table" >/dev/null 2>&1 || nft delete table $of "$table"; done ;;
	disk-full) limit_file_size unlimited ;;
	disk-slow)
		if [ -s slowed ]; then
			systemctl set-property --runtime "$(cat slowed)" IOWriteIOPSMax= || ! systemctl -q is-active "$(cat slowed)"
			rm -f "/run/systemd/system.control/$(cat slowed).d/50-IOWriteIOPSMax.conf"
			systemctl daemon-reload
		fi ;;
	clock)
		[ ! -s boot ] || set_clock 0
		[ ! -s clocks ] || xargs systemctl start --no-block <clocks ;;
	esac
	# Adopted units may not restart automatically, or may have stopped along with a unit that they require.
	[ -z "$UNITS" ] || { systemctl reset-failed $UNITS || true; systemctl start --no-block $UNITS; }
	[ -e made ] || [ ! -s said ] || cp said $AT_FAULT_OUTPUT
	rm -rf "$PWD" ;;
esac
