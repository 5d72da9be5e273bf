# Starts the script $RETRY (podretry.sh) in the background for each of the given static pods that has a cgroup.
for name; do
	for logs in /var/log/pods/kube-system_"$name"-*_????????????????????????????????; do
		pod=pod${logs##*_}
		[ -d "$logs/$name" ] || continue
		cgroup=$(find /sys/fs/cgroup -maxdepth 6 -type d \( -name "$pod" -o -name "*-$pod.slice" \) 2>/dev/null | head -n 1)
		[ -z "$cgroup" ] || systemd-run -q sh -c "$RETRY" sh "$cgroup" "$name"
	done
done
