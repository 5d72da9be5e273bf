# find_dockershim UNIT FILE...: sets $dockershim to the docker command if the kubelet with that unit and those configuration files uses its
# built-in dockershim, and otherwise to "". Neither the kubelet nor Docker has to be running. dockershim is the default of the kubelets that
# have it, and no other kubelet has the flag --network-plugin. Its directory and socket outlast a migration to another runtime.
find_dockershim() {
	dockershim=
	[ -d /var/lib/dockershim ] || [ -e /var/run/dockershim.sock ] || return 0
	kubelet_text=$(systemctl show -p ExecStart -p Environment -p EnvironmentFiles "$1" 2>/dev/null) || true
	shift
	kubelet_text="$kubelet_text
$(echo "$kubelet_text" | sed -n 's/^EnvironmentFiles*=\([^ ]*\).*/\1/p' | xargs grep -hsv '^[[:space:]]*#' /dev/null "$@")" || true
	! echo "$kubelet_text" | grep -oE '(container-runtime(-endpoint)?|containerRuntimeEndpoint)[^[:alnum:]/]+(remote|unix:|/)[^ ]*' |
		grep -qv dockershim.sock || return 0
	case $kubelet_text in *--network-plugin* | *--container-runtime=docker*) ;; *) [ -e /var/run/dockershim.sock ] || return 0 ;; esac
	! dockershim=$(command -v docker) || return 0
	dockershim=$(systemctl show -p ExecStart docker.service | sed -n 's,.* path=\([^ ]*/\).*,\1,p')docker # beside the daemon
}

# docker_containers NAME OPTION...: prints the IDs of a static pod's containers, the newest first. The options are for docker ps.
docker_containers() {
	sought=$1; shift
	systemctl is-active -q docker.service || return 0 # a request would start it through its socket
	timeout 5 "$dockershim" ps "$@" --filter label=io.kubernetes.pod.namespace=kube-system \
		--filter "label=io.kubernetes.container.name=$sought" --format '{{.ID}} {{.Label "io.kubernetes.pod.uid"}}' | while read -r id uid; do
		case $uid in *-*) grep -qsF "$uid" "${AT_MANIFESTS:?}"/* || continue ;; esac # see is_workload in workloads.sh
		echo "$id"
	done
}

# docker_logs NAME COUNT OPTION...: prints the logs of a static pod's last containers. Depending on Docker's logging driver, the files in
# the kubelet's log directory are JSON, or missing.
docker_logs() {
	docker_containers "$1" -a | head -n "$2" | tac | {
		shift 2
		while read -r id; do timeout 5 "$dockershim" logs "$@" "$id" 2>&1 </dev/null || true; done
	}
}
