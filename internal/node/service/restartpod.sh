# Stops the container $p of the static pod $POD, unless its manifest has changed since it started, in which case the kubelet replaces it.
# Restarts the kubelet if the pod is not running a minute after its manifest was written. Needs workloads.sh and changedsince.sh.

# A kubelet that has just started is still creating its pods. Some, if stopped then, leave a cgroup half made, and can never start that pod
# (kubernetes/kubernetes#102676).
kubelet_is_starting() {
	kubelet=$(systemctl show -p MainPID "$KUBELET" | cut -d = -f 2)
	[ -e "/proc/${kubelet:-0}/stat" ] && [ "$(age_of "$kubelet")" -lt 2000 ]
}

if [ -n "$p" ] && started=$($CRICTL inspect -o go-template --template '{{.info.pid}}' "$p" 2>/dev/null) && [ -d "/proc/$started" ]; then
	changed_since "$started" "$MANIFEST" || systemd-run -q sh -c '"$@" || true' sh $CRICTL stop -t 30 "$p"
elif ! own_pids "$POD" >/dev/null && [ "$(stat -c %Y "$MANIFEST")" -lt $(($(date +%s) - 60)) ]; then
	kubelet_is_starting || systemctl restart "$KUBELET"
fi
