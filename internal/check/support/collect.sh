# Read-only. Prints a frame for each of this host's files in the support bundle. Arguments: the components' units.
# No key, kubeconfig, environment, audit log or log of a workload is read.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "system.txt"
for c in 'date -u' 'uname -a' 'cat /etc/os-release' 'cat /proc/loadavg /proc/meminfo /proc/swaps' 'df -hl -x overlay -x tmpfs' 'ip -br addr' \
	'ip route' 'ss -ltnp' 'cat /etc/resolv.conf /etc/hosts' 'systemctl --failed --no-pager'; do
	printf '\n$ %s\n' "$c"; timeout 5 $c 2>&1
done
frame "kubelet-config.yaml"; cat $AT_KUBELET_CONFIG 2>/dev/null
frame "kube-proxy-config.yaml"; cat $AT_KUBE_PROXY_CONFIG 2>/dev/null
frame "flags.txt"
for p in $(own_pids "$@"); do tr '\0' '\n' <"/proc/$p/cmdline"; echo; done
keep=${AT_KEEP_SERVICE##*/}
recorder=; [ ! -f $AT_HISTORY_UNIT ] || recorder=$(basename $AT_HISTORY_UNIT .service)
for u in "$@" "${keep%.service}" $recorder; do
	all=$(logs "$u" 60 20000 short-iso | cut -c 1-2000)
	frame "$u.failures.log"; printf '%s\n' "$all" | grep -aiE -C 3 ' [EFW][0-9]{4} |error|fail|fatal|panic|warn|could not' |
		tac | awk '(n += length) < 200000' | tac
	frame "$u.last.log"; printf '%s\n' "$all" | tail -n 40
done
frame_end
