run_docker() { "${dockershim:-docker}" "$@"; }
info() { run_docker info --format "$1"; }
# shim_flag NAME DEFAULT: prints a flag of cri-dockerd or dockershim.
shim_flag() { { echo "$1=$2"; arguments $UNIT_KUBELET; arguments cri-docker; arguments cri-dockerd; } | flag "$1"; }
configured() { [ -e "$dir/unfinished/configured" ]; }

check_containerd() {
	version=$("$binary" --version | number) least=1.6
	! older "$kubernetes" $ONLY_CRI_V1 || least=1.5
	! older "$version" $least || die "it has containerd $version; update that package to $least or newer"
	older "$version" 2.0 || ! older "$kubernetes" $CRI_V1 || die "kubelet $kubernetes cannot use containerd $version; install 1.6 or 1.7"
	[ -x "${binary%/*}/ctr" ] || die "${binary%/*}/ctr is missing; reinstall containerd's package"
	root=$(dump "$binary" "$config" | setting root) state=$(dump "$binary" "$config" | setting state)
	[ -n "$root" ] || die "containerd cannot read $config"
	disk=$root
	while [ ! -d "$disk" ]; do disk=$(dirname "$disk"); done
	# containerd stores each layer twice, and by default the kubelet evicts pods when less than 15% of the disk is free.
	needed=$(run_docker system df | awk '$1 == "Images" { printf "%d", 2 * $4 * ($4 ~ /TB/ ? 1e6 : $4 ~ /GB/ ? 1e3 : $4 ~ /MB/) }')
	reserved=$(kubelet_setting 'imagefs\.available[^0-9]+[0-9]+%' | head -n 1 | tr -cd 0-9)
	free=$(df -Pm "$disk" | awk -v reserved="${reserved:-15}" 'NR == 2 { printf "%d", $4 - $2 * reserved / 100 }')
	[ "$free" -ge "${needed:-0}" ] ||
		die "$root lacks $((needed - free)) MB for Docker's images; remove unused ones, or set root in $config to a larger disk"
}

check() {
	[ $runtime = docker ] || unfinished || nothing_to_do "it has no kubelet that uses Docker"
	find_containerd
	! configured || return 0
	driver=$(info '{{.CgroupDriver}}') && [ -n "$driver" ] || die "Docker does not respond"
	[ -n "$(arguments $UNIT_KUBELET)" ] || die "the kubelet is not running, so its flags are unknown"
	if [ -n "$dockershim" ]; then
		kubelet_setting '--network-plugin[= ]cni' >/dev/null || die "containerd needs a CNI plugin, and the kubelet lacks --network-plugin=cni"
	else
		kubelet_setting 'cri-dockerd?\.sock' >/dev/null || die "cri-dockerd's socket is in none of the kubelet's files:$kubelet_files"
	fi
	case $(info '{{.DefaultRuntime}}') in *runc*) ;; *) die "Docker's default runtime is not runc; migrate this host manually" ;; esac
	ranges=$(info '{{json .RegistryConfig.InsecureRegistryCIDRs}}' | grep -oE '[0-9a-f:.]+/[0-9]+' | grep -vE '^(127\.|::1/)') || true
	[ -z "$ranges" ] || die "containerd cannot trust an address range; in Docker's insecure-registries, name the registries in" $ranges
	pause=$(run_docker ps -a --no-trunc --filter label=io.kubernetes.docker.type=podsandbox --format '{{.Image}}' | grep -v -m 1 '^sha256:') ||
		pause=$(shim_flag --pod-infra-container-image '')
	[ -n "$pause" ] || die "it runs no pod, so its pause image is unknown; give the kubelet --pod-infra-container-image"
	check_containerd
	echo "it will use containerd $version, with the $driver cgroup driver"
}

# host_entry URL: prints a registry's entry for hosts.toml, with the TLS settings that Docker has for it.
host_entry() {
	server=$(echo "$1" | cut -d / -f 3)
	printf '[host."%s"]\n  capabilities = ["pull", "resolve"]\n' "${1%/}"
	case $1 in http:*) return ;; esac
	case " $insecure " in *" $server "*) echo '  skip_verify = true' ;; esac
	cas=$(find "$AT_REGISTRIES/$server" -name '*.crt' -printf '"%p", ' 2>/dev/null) || true
	[ -z "$cas" ] || echo "  ca = [${cas%, }]"
	cert=$(find "$AT_REGISTRIES/$server" -name '*.cert' 2>/dev/null | head -n 1)
	[ -z "$cert" ] || echo "  client = [[\"$cert\", \"${cert%.cert}.key\"]]"
}

# Logins need no copy: the kubelet reads Docker's config.json itself, whatever the runtime.
copy_pull_settings() {
	for file in /etc/docker/certs.d/*/*; do
		[ ! -f "$file" ] || put "$AT_REGISTRIES/${file#/etc/docker/certs.d/}" 600 <"$file"
	done
	insecure=$(info '{{range .RegistryConfig.IndexConfigs}}{{if not .Secure}}{{.Name}} {{end}}{{end}}')
	for name in $insecure; do
		{ host_entry "https://$name"; host_entry "http://$name"; } | put "$AT_REGISTRIES/$name/hosts.toml"
	done
	mirrors=$(info '{{range .RegistryConfig.Mirrors}}{{.}} {{end}}')
	[ -z "$mirrors" ] || for url in $mirrors; do host_entry "$url"; done | put $AT_REGISTRIES/docker.io/hosts.toml
	proxy=$(tr '\0' '\n' <"/proc/$(property docker MainPID)/environ" | grep -iE '^(https?|no)_proxy=.' || true
		grep -soE '"(https?|no)-proxy" *: *"[^"]+' /etc/docker/daemon.json | sed -E 's/"([a-z]+)-proxy.*"/\U\1_PROXY=/') || true
	[ -z "$proxy" ] || printf '%s\n' "$proxy" | sed 's/[\\"]/\\&/g; s/%/%%/g; s/.*/Environment="&"/; 1i[Service]' |
		put $AT_UNITS/$UNIT_CONTAINERD.service.d/docker-proxy.conf 600
}

configure() {
	copy_pull_settings
	# Docker has made these settings at each boot, and may be removed later.
	echo br_netfilter | put "${AT_MODULES%/*}/docker-to-containerd.conf"
	printf 'net.%s = 1\n' ipv4.ip_forward bridge.bridge-nf-call-iptables | put "${AT_SYSCTLS%/*}/docker-to-containerd.conf"
	put "$config" <<-END
		version = 2
		root = "$root"
		state = "$state"

		[plugins."io.containerd.grpc.v1.cri"]
		  sandbox_image = "$pause"
		  restrict_oom_score_adj = $(systemd-detect-virt -qc && echo true || echo false)
		  enable_selinux = $(info '{{.SecurityOptions}}' | grep -q selinux && echo true || echo false)
		  [plugins."io.containerd.grpc.v1.cri".registry]
		    config_path = "$AT_REGISTRIES"
		  [plugins."io.containerd.grpc.v1.cri".cni]
		    bin_dir = "$(shim_flag --cni-bin-dir "${AT_CNI_OTHERS%% *}" | cut -d , -f 1)"
		    conf_dir = "$(shim_flag --cni-conf-dir $AT_CNI_CONF)"
		  [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
		    runtime_type = "io.containerd.runc.v2"
		    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
		      SystemdCgroup = $([ "$driver" = systemd ] && echo true || echo false)
	END
	sync
	touch "$dir/unfinished/configured"
}

copy_images() {
	images=$(run_docker images --format '{{.Repository}}:{{.Tag}}')
	for image in $(echo "$images" | grep -vF '<none>'); do
		run_docker save "$image" | run_ctr images import - || die "could not copy the image $image to containerd"
	done
}

# remove_pods also releases their addresses, because the network plugin is not called.
remove_pods() {
	ids=$(run_docker ps -a -q --no-trunc --filter label=io.kubernetes.docker.type)
	[ -n "$ids" ] || return 0
	# The API server needs etcd to finish its requests.
	server=$(run_docker ps -q --filter label=io.kubernetes.container.name=$UNIT_API_SERVER)
	[ -z "$server" ] || run_docker stop -t 10 $server >/dev/null # it may wait for watches that never end
	run_docker stop -t 30 $ids >/dev/null
	grep -rlsF "$ids" $AT_CNI_STATE/networks | xargs -r rm -f
	run_docker rm -v $ids >/dev/null || echo "some stopped containers remain in Docker"
}

change() {
	configured || configure
	systemctl enable -q $UNIT_CONTAINERD.service
	restart_containerd || die "containerd does not serve CRI with $config"
	systemctl start docker.service # it may have stopped with containerd
	copy_images
	# Docker's pods must be gone before the kubelet starts them again, or two etcd processes would share a data directory.
	trap 'systemctl daemon-reload; systemctl start $UNIT_KUBELET.service' EXIT
	systemctl stop $UNIT_KUBELET.service
	remove_pods
	[ -z "$dockershim" ] || to_go_back "mkdir -p ${DOCKERSHIM_STATE#* }"
	for file in $kubelet_files $AT_CRICTL; do
		edit "$file" "/^[[:space:]]*#/b
			s,(unix://)?/[-./_[:alnum:]]*(dockershim|cri-dockerd?)\.sock,unix://$AT_CONTAINERD_SOCKET,g
			/^(After|Wants|Requires|BindsTo)=/s,(cri-)?dockerd?\.(service|socket),$UNIT_CONTAINERD.service,g
			s,(--container-runtime[= ])docker,\1remote,g
			s,--network-plugin[= ]cni,--container-runtime=remote --container-runtime-endpoint=unix://$AT_CONTAINERD_SOCKET,g
			s,--(cni-(bin|conf|cache)-dir|docker-endpoint|image-pull-progress-deadline|network-plugin-mtu)[= ][^ \"'\\\\]+ ?,,g"
	done
	rm -rf $DOCKERSHIM_STATE
	for unit in cri-docker.socket cri-docker.service cri-dockerd.socket cri-dockerd.service; do
		systemctl is-enabled -q $unit 2>/dev/null || continue
		to_go_back "systemctl enable $unit"
		systemctl disable -q $unit
	done
	want_reboot # the old pods' firewall rules would shadow the host ports of the new ones
}

verify() {
	find_containerd
	[ $runtime = containerd ] || die "its kubelet still uses Docker"
	serves_cri || die "containerd does not serve CRI"
}
