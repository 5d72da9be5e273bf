# Starts a fault's unit, and waits until the fault is active. $1: its ID, $2: its script, $3: its time limit in seconds.
set -e; umask 077; d=$AT_FAULTS/$1
rm -f $AT_FAULT_OUTPUT; mkdir -p "$d"; printf '%s' "$2" >"$d/new"; mv "$d/new" "$d/fault"
systemd-run -q --collect --unit "quorate-drill-$1" -p "RuntimeMaxSec=$3" -p "ExecStopPost=/bin/sh $d/fault undo" /bin/sh "$d/fault" hold
for _ in $(seq 1000); do
	[ ! -e "$d/made" ] || exit 0
	[ -d "$d" ] || { cat $AT_FAULT_OUTPUT >&2; exit 1; }
	sleep 0.02
done
echo "it was not made in time" >&2; exit 1
