# logs UNIT MINUTES LINES FORMAT: see LogsScript in logs.go.
logs() {
	if [ -e "$AT_MANIFESTS/$1.yaml" ] && [ -n "$dockershim" ]; then
		docker_logs "$1" 2 --since "$2m" --tail "$3" "--timestamps=$([ "$4" = cat ] && echo false || echo true)"
	elif [ -e "$AT_MANIFESTS/$1.yaml" ]; then
		find $AT_POD_LOGS -path "*/kube-system_$1-*" -name '*.log' -mmin "-$2" -printf '%T@ %p\n' | sort -n | cut -d ' ' -f 2- |
			xargs -r tail -q -n "$3" | awk -v from="$(date -d "-$2 min" +%FT%T)" -v format="$4" '
				$1 >= from { if (format == "cat") sub(/^[^ ]+ [^ ]+ [^ ]+ /, ""); print }'
	else
		timeout 15 journalctl -q --no-pager -r -n "$3" --since "-$2min" -o "$4" "_SYSTEMD_UNIT=$1.service" + "SYSLOG_IDENTIFIER=$1" | tac
	fi 2>/dev/null | tail -n "$3"
}
