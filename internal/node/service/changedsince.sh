# changed_since PID FILE: succeeds if the file was modified after the process started. It counts in hundredths of a second, because a
# kubelet starts a pod within a second of seeing its manifest.
changed_since() {
	read -r booted _ </proc/uptime
	age=$(( ($(date +%s%N) - $(date -r "$2" +%s%N)) / 10000000 ))
	[ "$age" -ge 0 ] && [ "$age" -le $(( ${booted%.*}${booted#*.} - $(sed 's/.*) //' "/proc/$1/stat" | cut -d' ' -f20) )) ]
}
