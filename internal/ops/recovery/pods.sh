# Prints NAMESPACE_NAME_UID and a time for each pod that has a process. The time, in seconds since the epoch, is the start of its oldest
# process, which holds the sandbox. Static pods are left out: their UIDs have no dashes.
frame pods
boot=$(sed -n 's/^btime //p' /proc/stat) hz=$(getconf CLK_TCK 2>/dev/null || echo 100)
grep -soHE 'pod[0-9a-f]{8}[-_][0-9a-f_-]{27}' /proc/[0-9]*/cgroup | sort -u | while IFS=: read -r file pod; do
	read -r stat 2>/dev/null <"${file%/*}/stat" || continue
	set -- ${stat##*) }
	echo "${pod#pod} $((boot + ${20} / hz))"
done | tr _ - | sort -k 2n | awk '!seen[$1]++' | while read -r uid since; do
	for dir in "$AT_POD_LOGS"/*_"$uid"; do [ ! -d "$dir" ] || echo "${dir##*/} $since"; done
done
frame_end
