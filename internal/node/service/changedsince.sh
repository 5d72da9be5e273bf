# age_of PID: prints how long a process has been running, in hundredths of a second.
age_of() {
	read -r booted _ </proc/uptime
	echo $(( ${booted%.*}${booted#*.} - $(sed 's/.*) //' "/proc/$1/stat" | cut -d' ' -f20) ))
}

# changed_since PID FILE: succeeds if the file was modified after the process started. It counts in hundredths of a second, because a
# kubelet starts a pod within a second of seeing its manifest.
changed_since() {
	running=$(age_of "$1")
	age=$(( ($(date +%s%N) - $(date -r "$2" +%s%N)) / 10000000 ))
	[ "$age" -ge 0 ] && [ "$age" -le "$running" ]
}
