# Waits until $NAMES run and $URLS answer well, for $WAIT_SECONDS at most. What does not tell when it is ready ($YOUNG) has lived for
# a second then.
n=$((WAIT_SECONDS * 2))
while [ $n -gt 0 ]; do
	n=$((n - 1)) waits=
	for p in $NAMES; do [ -n "$waits" ] || pidof "$p" >/dev/null || waits=yes; done
	for u in $URLS; do [ -n "$waits" ] || curl -qskf --noproxy '*' -m 2 -o /dev/null "$u" || waits=yes; done
	[ -n "$waits" ] || break
	sleep 0.5
done
[ -z "$YOUNG" ] || sleep 1
