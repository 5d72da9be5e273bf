# Stops the container $p of the static pod $POD, unless its manifest has changed since it started, in which case the kubelet replaces it.
# Restarts the kubelet if the pod is not running a minute after its manifest was written. Needs workloads.sh and changedsince.sh.
if [ -n "$p" ] && started=$($CRICTL inspect -o go-template --template '{{.info.pid}}' "$p" 2>/dev/null) && [ -d "/proc/$started" ]; then
	changed_since "$started" "$MANIFEST" || systemd-run -q sh -c '"$@" || true' sh $CRICTL stop -t 30 "$p"
elif ! own_pids "$POD" >/dev/null && [ "$(stat -c %Y "$MANIFEST")" -lt $(($(date +%s) - 60)) ]; then
	systemctl restart "$KUBELET"
fi
