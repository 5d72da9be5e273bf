link=$1 group=$2; shift 2
while "$@"; [ $? = 133 ]; do
	find /sys/fs/cgroup/*/"$group" -mindepth 1 -depth -type d -exec rmdir {} + 2>/dev/null
	ip link del "$link" 2>/dev/null
done
