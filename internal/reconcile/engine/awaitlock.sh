# Waits until lock.info names a run. $1 is the directory, $2 the run's ID, and $3 the factor for time limits.
i=0
until grep -q "\"run\":\"$2\"" "$1/lock.info" 2>/dev/null; do
	i=$((i + 1))
	[ $i -lt $((100 * $3)) ] || exit 1
	sleep 0.05
done
frame held
frame_end
