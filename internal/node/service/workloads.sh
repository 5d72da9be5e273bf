# shellcheck shell=sh
# Workloads may run etcd, kube-apiserver or a load balancer, too. These functions distinguish them from the components of the node.
# This text is also passed to systemd-run, so it must contain neither single quotes nor variables in braces.

# is_workload PID NAME: the process has a network namespace of its own, or its pod was created through the API. The UID of such a pod has
# hyphens, whereas a static pod gets a plain hash unless its manifest sets a UID. The host itself may be a pod.
# A DaemonSet of kube-proxy, kube-vip or Keepalived serves the node, so it does not count as a workload.
is_workload() {
	[ ! -e "/proc/$1/ns/net" ] || [ "/proc/$1/ns/net" -ef /proc/self/ns/net ] || return 0
	case $2 in kube-proxy | kube-vip | keepalived) return 1 ;; esac
	while IFS= read -r cgroup; do
		case $cgroup in *kubepods*[-/]pod????????[-_]*)
			! grep -qsF "$(echo "$cgroup" | sed -E "s,.*[-/]pod(.{8})[-_].*,\1,")" /proc/1/cgroup "$AT_MANIFESTS"/*
			return ;;
		esac
	done 2>/dev/null <"/proc/$1/cgroup"
	return 1
}

# own_pids NAME...: like pidof, without workloads and with one PID per line.
own_pids() {
	for sought; do
		for own in $(pidof "$sought"); do is_workload "$own" "$sought" || echo "$own"; done
	done | grep .
}

# own_containers NAME CRICTL...: prints the IDs of the running containers of a static pod.
own_containers() {
	sought=$1; shift
	own=$("$@" ps -q --label io.kubernetes.pod.namespace=kube-system --name "^$sought\$") || return
	for own in $own; do
		is_workload "$("$@" inspect -o go-template --template "{{.info.pid}}" "$own" 2>/dev/null)" "$sought" || echo "$own"
	done
}
