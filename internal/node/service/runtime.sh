# See Runtime in runtime.go.
cri=${docker:-unix://$AT_CONTAINERD_SOCKET}
[ ! -f $AT_RUNTIME ] || cri=$(grep '^unix:' $AT_RUNTIME) # the host has a container runtime of its own

# old_containerd: succeeds if the runtime is a containerd before 1.6. That has only CRI v1alpha2, which quorate's crictl lacks.
old_containerd() {
	[ "${cri##*/}" = containerd.sock ] && [ ! -e $AT_BIN/containerd ] && containerd --version 2>/dev/null | grep -qE ' v?1\.[0-5]\.'
}

crictl=$AT_BIN/crictl
if [ -n "$dockershim" ]; then
	crictl=
elif [ ! -x "$crictl" ] || old_containerd; then
	crictl=$(command -v crictl) && [ ! "$crictl" -ef $AT_BIN/crictl ] || crictl=
fi
runtime() { timeout 120 "$crictl" -r "$cri" -i "$cri" "$@"; }

# all_pods OPTION...: prints the IDs of all pods. In Docker, those are the containers that the kubelet created, except for dead ones.
all_pods() {
	[ -n "$dockershim" ] || { runtime pods -q "$@"; return; }
	[ $# != 0 ] || set -- -q
	timeout 30 "$dockershim" ps -a --filter label=io.kubernetes.docker.type --filter status=created --filter status=running \
		--filter status=paused --filter status=exited "$@"
}

# static_pods NAME: prints the pods of a manifest, but not pods from the API whose names have the same prefix.
static_pods() {
	if [ -n "$dockershim" ]; then # only a sandbox has the pod's annotations, and it may be gone
		ids=$(all_pods --filter label=io.kubernetes.pod.namespace=kube-system --format \
			'{{.ID}} {{.Label "io.kubernetes.pod.name"}} {{.Label "io.kubernetes.pod.uid"}} {{.Label "annotation.kubernetes.io/config.source"}}') ||
			return 1
		echo "$ids" | awk -v prefix="$1-" 'index($2, prefix) == 1 { uid[$1] = $3; if ($4 == "file" || $3 !~ /-/) static[$3] = 1 }
			END { for (id in uid) if (uid[id] in static) print id }'
		return
	fi
	ids=$(all_pods --namespace kube-system --name "^$1-") || return 1
	for id in $ids; do runtime inspectp "$id" 2>/dev/null | grep -q '"kubernetes.io/config.source": *"api"' || echo "$id"; done
}

# delete_pods ID...: kills and removes pods. An old crictl has no rmp -f.
delete_pods() {
	[ -z "$dockershim" ] || { timeout 120 "$dockershim" rm -f -v "$@"; return; }
	runtime rmp -f "$@" || { runtime stopp "$@" && runtime rmp "$@"; }
}

# pod_pid NAME: prints the main process of a static pod.
pod_pid() {
	if [ -n "$dockershim" ]; then
		docker_containers "$1" | head -n 1 | xargs -r timeout 5 "$dockershim" inspect -f '{{.State.Pid}}'
	elif [ -n "$crictl" ]; then
		for id in $(own_containers "$1" runtime | head -n 1); do runtime inspect -o go-template --template '{{.info.pid}}' "$id"; done
	fi
}
