# Waits until the unit that gatepod.sh has started exits.
while systemctl is-active -q quorate-gate.service; do sleep 0.2; done
