# shellcheck shell=sh
# Terminates the process of the static pod $1, and waits until the kubelet has started another one. A kubelet doubles its backoff each time
# that a container exits within ten minutes; restarting the kubelet resets it.
for old in $(own_pids "$1"); do
	kill "$old" || continue
	n=0
	while [ -e "/proc/$old" ] && [ $((n += 1)) -le 450 ]; do sleep 0.2; done
done
n=0
while [ -z "$(own_pids "$1")" ] && [ $((n += 1)) -le 70 ]; do sleep 0.2; done
[ -n "$(own_pids "$1")" ] || systemctl restart --no-block $UNIT_KUBELET
