# last_lines: a filter that keeps the last lines of a log, without stack traces, or the usage text that follows an unknown flag.
last_lines() {
	grep -vE '^[[:space:]]|^goroutine |^created by |^[[:alnum:]_./*()-]+\([^ ]*(, [^ ]*)*\)$|"level":"info"|^$' |
		grep -vxE 'Usage:|Flags:|[[:alpha:] -]+ flags:' | tail -n 12 | cut -c1-500 || true
}

# diagnose_unit NAME NOTE: prints a unit's state, drop-ins and journal, and NOTE with the recent denials if SELinux is enforcing.
diagnose_unit() {
	systemctl is-active "$1" || true
	systemctl show -p DropInPaths "$1" | grep '=.' || true
	journalctl -q -u "$1" -n 1000 --no-pager -o cat 2>/dev/null | last_lines
	if [ "$(getenforce 2>/dev/null)" = Enforcing ]; then
		echo "$2"
		ausearch -m AVC -ts recent 2>/dev/null | grep -o 'avc: .*' | tail -n 3 | cut -c1-300 || true
	fi
}

# sync_error NAME: prints why the kubelet cannot start a static pod, unless the pod itself fails. Its log is then from an earlier run.
# Only a static pod has a UID without hyphens. The second pattern is for kubelets before 1.21. Needs workloads.sh.
# The time is left out, so that retries print the same line. A long line loses its middle, because the cause comes last.
sync_error() {
	own_pids "$1" >/dev/null || journalctl -q -u kubelet --since -1min --no-pager -o cat 2>/dev/null | grep -F 'Error syncing pod' |
		grep -E "kube-system/$1-[^ ]* podUID=\"?[0-9a-f]{32}|pod [0-9a-f]{32} \(\"$1-" | tail -n 1 | grep -vF CrashLoopBackOff |
		sed -E 's/^[IWE][0-9]{4} [^]]*\] //; s/ podUID=.*//; s/^(.{150}).{6,}(.{340})$/\1 ... \2/'
}

# diagnose_pod NAME CRICTL...: prints the state and the newest log of a static pod, or else the kubelet's messages about it.
diagnose_pod() {
	pod=$1
	shift
	if [ -n "${dockershim:-}" ]; then
		docker_logs "$pod" 1 --tail 300 | last_lines | grep . && sync_error "$pod" && return
		set -- true
	fi
	"$@" ps -a --label io.kubernetes.pod.namespace=kube-system --name "^$pod\$" 2>/dev/null | sed 1d | head -n 1
	f=$(ls -t /var/log/pods/kube-system_"$pod"-*/"$pod"/*.log 2>/dev/null | head -n 1)
	if [ -n "$f" ]; then
		tail -n 300 "$f" | cut -d' ' -f4- | last_lines
		sync_error "$pod"
	else
		journalctl -q -u kubelet -n 300 --no-pager -o cat 2>/dev/null | grep -F "$pod" | last_lines
	fi
}
