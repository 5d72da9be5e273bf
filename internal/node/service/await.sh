# Waits until the processes in $NAMES are running and the $URLS respond with success, for about $WAIT_SECONDS seconds. $YOUNG is set if a
# service does not signal readiness; that gets one more second, so that it counts as up.
n=$((WAIT_SECONDS * 2))
while [ $n -gt 0 ]; do
	n=$((n - 1)) waits=
	for p in $NAMES; do [ -n "$waits" ] || pidof "$p" >/dev/null || waits=yes; done
	for u in $URLS; do [ -n "$waits" ] || curl -qskf --noproxy '*' -m 2 -o /dev/null "$u" || waits=yes; done
	[ -n "$waits" ] || break
	sleep 0.5
done
[ -z "$YOUNG" ] || sleep 1
