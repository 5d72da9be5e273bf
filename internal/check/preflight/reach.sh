# Read-only. Connects to each ADDRESS:PORT in $PEERS, and prints those that are unreachable. A closed port refuses the connection at once,
# whereas a firewall drops it.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
frame "tried"; command -v bash >/dev/null 2>&1 && echo yes
frame "silent"
for p in $PEERS; do
	{
		# timeout exits with 124. A firewall that rejects packets causes "No route to host".
		e=$(timeout 5 bash -c 'exec 3<>"/dev/tcp/${0%:*}/${0##*:}"' "$p" 2>&1); r=$?
		case $r:$e in 124:* | *"No route to host"* | *"Network is unreachable"*) echo "$p" ;; esac
	} &
done
wait
frame "from"
for p in $PEERS; do ip route get "${p%:*}" 2>/dev/null | sed -n "s/.* src \([^ ]*\).*/$p \1/p"; done
frame_end
