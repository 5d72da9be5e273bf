link=$1 group=$2; shift 2
while "$@"; [ $? = 133 ]; do
	find /sys/fs/cgroup/*/"$group" -mindepth 1 -depth -type d -exec rmdir {} + 2>/dev/null
	# With cgroup v2, no process can join a group that has enabled controllers for its children.
	find /sys/fs/cgroup/"$group" -depth -type d -exec rmdir {} + 2>/dev/null && mkdir /sys/fs/cgroup/"$group"
	ip link del "$link" 2>/dev/null
done
