# Prints how far a roll has come on this host. $1 is the roll's directory, and $2 the reboot policy.
frame boot; cat /proc/sys/kernel/random/boot_id
# This comes before the status, so that a script that has just ended is not mistaken for one that was cut short.
frame running
case $(systemctl is-active quorate-roll.service 2>/dev/null) in active | activating | deactivating) echo yes ;; esac
[ "$(systemctl is-system-running 2>/dev/null)" != stopping ] || echo yes
n=0
while [ -d "$1/$((n + 1))" ]; do n=$((n + 1)); done
frame attempts; echo $n
frame status; cat "$1/$n/status" 2>/dev/null
frame ran-in; cat "$1/$n/boot" 2>/dev/null
frame reboot
if [ -e /run/reboot-required ]; then
	echo yes
elif [ "$2" = if-needed ]; then # needs-restarting exits with 1 after an error, too
	LC_ALL=C timeout 20 needs-restarting -r 2>/dev/null | grep 'Reboot is required'
fi
frame_end
