# Usage: SCOPE COMMAND...
# Runs the command in a systemd scope with a delegated cgroup. Right after a reboot, the host's previous scope may still exist.
scope=$1; shift
systemctl stop "$scope" 2>/dev/null
exec systemd-run --scope --quiet --collect --unit="$scope" --slice=system.slice --property=Delegate=yes --property=TasksMax=infinity -- "$@"
