# Read-only. host_state UNIT...: prints frames with the prefix "state ". The units are expected to run, besides those that it finds.
# Once its time is up, it skips what remains, and omits the frame "state end".
host_state() (
	export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
	deadline=$(($(date +%s) + 10))
	frame "state clock"; date +%s; cut -d ' ' -f 1 /proc/uptime; timeout 3 systemctl show | sed -n 's/^UserspaceTimestampMonotonic=//p'
	frame "state name"; uname -n
	frame "state record"; head -c 2000000 @RECORD@/state.json
	frame "state own"; stat -c %Y @OWN@

	# k3s and k0s have a kubelet's directory, but no unit for it.
	if [ -d "$AT_KUBELET/pods" ] && [ -z "$(ls -d $AT_FOREIGN)" ] && ! grep -qsx kubelet /proc/[0-9]*/comm; then
		set -- "$@" "$UNIT_KUBELET.service"
	fi
	frame "state expected"; printf '%s\n' "$@"
	names=$({
		timeout 3 systemctl list-units --all --plain --no-legend --full --type=service | awk '{ print $1 }'
		ls "$AT_UNITS"
	} | grep -E '^[a-z0-9_-]*(kube|k8s|etcd|containerd|docker|crio|flannel|quorate-lb|nginx|haproxy|keepalived)[a-z0-9_-]*\.service$')
	names=$(printf '%s\n' "$@" $names | sort -u)
	# CentOS 7's systemctl fails if it is asked for a property that it lacks, so all are read.
	units=$([ -z "$names" ] || timeout 3 systemctl show $names) || exit 0
	units=$(printf '%s\n' "$units" | grep -E -e '^(Id|Type|(Load|Active|Sub|UnitFile)State|NRestarts|MainPID|ExecStart|CanReload)=' \
		-e '^(ExecMainStartTimestampMonotonic|ConditionResult|ConditionTimestampMonotonic)=' -e '^$')
	frame "state units"; printf '%s\n' "$units"
	frame "state processes"
	cat /proc/[0-9]*/stat | awk '$2 ~ /^\((etcd|kube[a-z-]*|containerd|dockerd|crio)\)$/ { print $1, substr($2, 2, length($2) - 2), $3, $22 }'

	state_logs
	state_files
	state_host
	in_time && frame "state end"
) 2>/dev/null

in_time() { [ "$(date +%s)" -lt "$deadline" ]; }

# errors: a filter that keeps the last lines that may be errors, in the formats of klog, zap, logrus and systemd.
errors() {
	grep -aiE '[ "][EF][0-9]{4} |error|fail|fatal|panic|\[emerg\]|invalid|unknown|denied|cannot|could not|unable|no such|not defined|status=2[0-4][0-9]/' |
		grep -avE '[ "][IW][0-9]{4} |level=(info|debug)|level\\?":\\?"(info|debug)|(\]:| F) {3}|(\]:| F) 	' | tail -n 60 | cut -c 1-1500
}

# state_logs also collects, in $mentioned, the paths that the errors contain.
state_logs() {
	mentioned=
	print_log() {
		frame "state log $1"; printf '%s\n' "$2"
		mentioned="$mentioned $(printf '%s\n' "$2" | tail -n 12 | grep -aoE '/(etc|var/lib|opt|usr|srv|home|root|data|mnt|run)/[A-Za-z0-9_./@+-]*[A-Za-z0-9]')"
	}

	for u in $(printf '%s\n' "$units" | awk -v RS= '!/LoadState=not-found/' | sed -n 's/^Id=//p' | sort -u); do
		in_time && print_log "$u" "$(timeout 3 journalctl -q --no-pager -n 1000 -o short-iso -u "$u" | errors)"
	done
	for d in $(find -L $AT_POD_LOGS/kube-system_* $AT_POD_LOGS/kube-flannel_* $AT_POD_LOGS/calico-system_* -name '*.log' -mmin -10 \
		-printf '%h\n' | sort -u | head -n 30); do
		in_time && print_log "$d" "$(find -L "$d" -name '*.log' -printf '%T@ %p\n' | sort -n | tail -n 2 | cut -d ' ' -f 2- |
			xargs -r tail -q -n 400 | errors)"
	done
}

state_host() {
	in_time || return 0
	frame "state settings"
	echo "the kernel=$(uname -r)"
	for key in net.ipv4.ip_forward net.bridge.bridge-nf-call-iptables; do
		echo "$key=$(cat "/proc/sys/$(echo $key | tr . /)" || echo absent)"
	done
	echo "SELinux=$(getenforce || echo absent)"
	frame "state mounts"; cut -d ' ' -f 5 /proc/1/mountinfo | grep -vE '^/(proc|sys|dev|run)/|/pods/|[0-9a-f]{64}'
	frame "state disks"
	for d in /etc /run /tmp ${AT_POD_LOGS%/*} $AT_POD_LOGS $AT_KUBELET $AT_CONTAINERD_ROOT /var/lib/docker $AT_ETCD_DATA $AT_CNI_STATE; do
		[ ! -d $d ] || echo $d
	done | timeout 3 xargs df --output=target | sed 1d | sort -u | timeout 3 xargs -r stat -f -c '%n %S %a %b %d %c'

	frame "state listeners"; timeout 3 ss -ltnp | awk 'NR > 1 { print $4, $6 }'
	in_time || return 0
	# Chains and tables that kube-proxy, Docker and network plugins manage are left out.
	frame "state firewall"
	for table in filter raw; do
		grep -qsx $table /proc/net/ip_tables_names || iptables -V | grep -q nf_tables || continue # listing it would load a module
		timeout 3 iptables-save -t $table | grep -E -- '-j (DROP|REJECT)|^:(INPUT|OUTPUT) DROP' | grep -vE '^-A (KUBE|cali|CILIUM|DOCKER|WEAVE)' |
			sed 's/ \[[0-9:]*\]$//; s/^/iptables /'
	done | head -n 100
	timeout 3 nft list tables | grep -vE ' (kube-proxy|calico|quorate[a-z0-9_-]*)$|^table ip6? (filter|nat|mangle|raw)$' | while read -r _ family table; do
		timeout 3 nft -nn list table "$family" "$table" | grep -wE 'drop|reject' |
			sed -E "s/^[[:space:]]*/nftables $family $table: /; s/ packets [0-9]+ bytes [0-9]+//"
	done | head -n 100

	frame "state packages"
	if [ -f /var/log/dpkg.log ]; then
		grep -E '^[^ ]+ [^ ]+ (install|upgrade|remove) ' /var/log/dpkg.log | tail -n 300 | grep -E "$related_packages" | tail -n 5 |
			while read -r day time action package _; do echo "$(date -d "$day $time" +%s) $action ${package%:*}"; done
	else
		timeout -s KILL 2 rpm -qa --qf '%{INSTALLTIME} install %{NAME}\n' | grep -E "$related_packages" | sort -n | tail -n 5
	fi
}
related_packages='kube|etcd|containerd|docker|cri-|runc|cni|tables|firewall|ufw|systemd|selinux|apparmor|linux-image| kernel'
