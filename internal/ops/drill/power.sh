# Keeps a host powered off until its stdin is closed. Its stdout may have no reader by then. $1 is the power-off command, $2 the
# power-on command, and $3 their time limit in seconds.
trap '' PIPE HUP INT TERM
limit=$3

# limited COMMAND: runs it within the time limit. Its children may outlive it, so its output must not be a pipe.
limited() {
	sh -c "$1" </dev/null &
	pid=$!
	(
		n=0
		while [ $n -lt "$limit" ]; do sleep 1; n=$((n + 1)); done
		echo "it did not finish within $limit seconds"; kill -9 $pid
	) &
	wait $pid
	code=$?
	kill -9 $! 2>/dev/null
	return $code
}

log=$(mktemp) || log=/dev/null
if limited "$1" >"$log" 2>&1; then echo; read -r _; else echo "failed: $(tr '\n' ' ' <"$log")"; fi
[ ! -f "$log" ] || rm -f "$log"
for _ in 1 2 3 4 5 6; do limited "$2" >/dev/null 2>&1 && exit; sleep 5; done
exit 1
