# Prints the host's mounts, and the state of its running services and of those in the arguments.
set -f
frame boot; cat /proc/sys/kernel/random/boot_id
frame mounts; cat /proc/1/mounts
running=$(systemctl list-units --type=service --state=running --no-legend --plain --full) || exit 1
frame services
# shellcheck disable=SC2046 # the names of units have no spaces
systemctl show -p Id,Type,ActiveState,SubState,UnitFileState,TriggeredBy,Result,InactiveExitTimestampMonotonic -- \
	"$@" $(printf '%s\n' "$running" | awk '{ print $1 }') || exit 1
frame_end
