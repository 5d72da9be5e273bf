# Stops the control plane gracefully, clients before their servers, and reboots. A shutdown alone would stop static pods all at once, or
# after the network. $1 is the ID of the boot to end, and $2 and $3 list the static pods and the units to stop. rebootScript defines
# move_clients and stop_pods. If the reboot is refused, everything is started again.
[ "$(cat /proc/sys/kernel/random/boot_id)" = "$1" ] || exit 0
mkdir -p $AT_ROLLS
stopped=
stop_units() {
	for unit; do
		! systemctl is-active -q "$unit.service" || { stopped="$unit.service $stopped"; systemctl stop "$unit.service"; }
	done
}
start_again() { for unit in $stopped; do systemctl start --no-block --job-mode=fail "$unit"; done; }
trap start_again EXIT
trap 'exit 1' HUP INT TERM
stop_units $UNIT_KEEPALIVED keepalived
move_clients
if [ -n "$2" ]; then
	stop_units $UNIT_KUBELET
	stop_pods $2
	trap start_again EXIT # stop_pods has set its own
fi
stop_units $3
systemctl reboot || [ $? -gt 128 ] || [ "$(systemctl is-system-running)" = stopping ] || exit 90
stopped=
