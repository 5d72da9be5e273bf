# Runs a command as a transient unit.
# $1: the unit; $2: the runtime directory; $3: the time limit in seconds, or 0; $4: the command's length in bytes; $5: "yes" if it has
# input.
# stdin: the command as shell code, followed by its input.
#
# The frame "state" has lines "wait" while an earlier run is in progress, and then "started". The frame "result" is "EXIT_CODE EXIT_STATUS
# SERVICE_RESULT", and "stdout" and "stderr" are the command's output.
#
# The unit reads and writes only files, so it survives a lost connection. This script then gets SIGPIPE at its next "wait", and so does not
# start the command later.
set -u
umask 077
unit=$1 base=$2/$1 limit=$3
die() {
	echo "$1" >&2
	exit 1
}
check_links "$2"
remove_special "$base"
mkdir -p -- "$base" && dir=$(mktemp -d "$base/run.XXXXXX") || exit 1
# Delete results that have not been collected for an hour.
for d in "$base"/run.*; do
	[ -e "$d/result" ] && [ -n "$(find "$d/result" -mmin +60)" ] && rm -rf -- "$d"
done
head -c "$4" >"$dir/cmd" || exit 1
cat >"$dir/post" <<EOF || exit 1
echo "\${EXIT_CODE:--} \${EXIT_STATUS:--} \${SERVICE_RESULT:--}" >$dir/result.new
mv $dir/result.new $dir/result
EOF
if [ "$5" = yes ]; then cat >"$dir/in" || exit 1; else ln -s /dev/null "$dir/in" || exit 1; fi
set -- --quiet --unit="$unit" --description="quorate: $unit"
if old_host; then
	# Its systemd can neither limit the time of a transient unit, report its result, nor wait for it.
	cat >"$dir/supervise" <<-EOF || exit 1
		trap : TERM
		end=\$((\$(date +%s) + $limit))
		timeout -k 10 $limit /bin/sh $dir/cmd $dir
		EXIT_STATUS=\$? EXIT_CODE=exited
		trap '' TERM
		case \$EXIT_STATUS in 124 | 137) [ $limit = 0 ] || [ \$(date +%s) -lt \$end ] || SERVICE_RESULT=timeout ;; esac
		. $dir/post
	EOF
	run_unit() {
		systemctl reset-failed "$unit.service" 2>/dev/null
		systemd-run "$@" /bin/sh "$dir/supervise" || return
		polls=0
		until [ -e "$dir/result" ]; do
			sleep 0.1
			[ $((polls += 1)) -ge 10 ] && polls=0 && state=$(systemctl show -p ActiveState,Job "$unit.service") || continue
			case $state in
			*Job=[1-9]*) ;;
			*=inactive* | *=failed*) [ -e "$dir/result" ] || echo "killed KILL signal" >"$dir/result" || return ;;
			esac
		done
	}
else
	[ "$limit" = 0 ] || set -- "$@" --property=RuntimeMaxSec="$limit"
	run_unit() {
		exec systemd-run "$@" --collect --wait -p TimeoutStopSec=10s -p "ExecStopPost=/bin/sh $dir/post" /bin/sh "$dir/cmd" "$dir"
	}
fi
: >"$dir/out"
: >"$dir/err"
n=0
frame state
while :; do
	case $(systemctl is-active "$unit.service" 2>/dev/null) in
	active | activating | deactivating | reloading)
		echo wait || exit 1
		sleep 0.5
		continue
		;;
	esac
	# Unit names are unique, so only one of two concurrent runs can start.
	run_unit "$@" 2>"$dir/start" &
	pid=$!
	while kill -0 $pid 2>/dev/null && [ ! -e "$dir/began" ] && [ ! -e "$dir/result" ]; do sleep 0.02; done
	[ ! -e "$dir/began" ] || echo started
	wait $pid
	[ -e "$dir/result" ] && break
	n=$((n + 1))
	if [ $n -gt 100 ] || ! grep -q -i 'already' "$dir/start"; then
		cat "$dir/start" >&2
		rm -rf -- "$dir"
		exit 1
	fi
	sleep 0.1
done
frame result && cat "$dir/result" && frame stdout && cat "$dir/out" && frame stderr && cat "$dir/err" && frame_end && rm -rf -- "$dir"
