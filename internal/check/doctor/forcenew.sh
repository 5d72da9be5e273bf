# Read-only. Prints the files that turn on etcd's --force-new-cluster, "process" if etcd runs with it, and "environment" if a file sets
# it as a variable. Needs the functions of faults.sh.
# forces: whether the standard input sets the flag, its environment variable or its key in a configuration file to anything but false.
forces() {
	tr '\0' '\n' | sed -E 's/^[[:space:]]*;.*//; s/(^|[[:space:]])#.*//' | tr '\n' ' ' | tr -d "\"'\r" |
		grep -qiE -e '-force-new-cluster([][:space:],\\]|$)' \
			-e 'force[-_]new[-_]cluster(=|[[:space:]]*:[[:space:]]*|,?[[:space:]]+value:[[:space:]]*)(t|1|y|on)'
}
frame "force-new-cluster"
pid=$(main_pid $UNIT_ETCD)
! cat "/proc/$pid/cmdline" "/proc/$pid/environ" 2>/dev/null | forces || echo process
for f in $(timeout 3 systemctl show -p FragmentPath -p DropInPaths -p EnvironmentFiles $UNIT_ETCD 2>/dev/null | grep -o '/[^ ]*') \
	$(arguments "$pid" | flag_value --config-file) "$AT_MANIFESTS"/etcd.*; do
	[ -f "$f" ] && forces <"$f" || continue
	echo "$f"
	if grep -q '^[^#]*ETCD_FORCE_NEW_CLUSTER' "$f"; then echo environment; fi
done
