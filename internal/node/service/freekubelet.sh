# Breaks a deadlock while the etcd pod is replaced. The kubelet first deletes the old pod through the local API server, which waits for
# etcd, so nothing would happen for half a minute (kubernetes/kubernetes#139502). That API server cannot serve anyway, so it is stopped, up
# to five times, until the new etcd runs; the kubelet restarts it. Its clients first get 8 s to fail over.
# $1: the crictl command; $2: the PID of the old etcd; $3, $4: the pod names of etcd and the API server.
# This text is passed to systemd-run, like workloads.sh.
while kill -0 "$2" 2>/dev/null; do sleep 0.5; done
for i in 8 3 3 3 3; do
	sleep $i
	! own_pids "$3" >/dev/null || exit 0
	p=$(own_containers "$4" $1 2>/dev/null)
	[ -z "$p" ] || $1 stop -t 1 $p
done
exit 0 # a failed unit would stay loaded
