# Stops the container of kube-proxy, which the kubelet then restarts. Needs service.Runtime.
if [ -z "$crictl" ]; then
	for p in $(own_pids kube-proxy); do kill "$p" || true; done
else
	ids=$(runtime ps -q --name '^kube-proxy$') || exit 1
	[ -z "$ids" ] || runtime stop $ids >/dev/null
fi
