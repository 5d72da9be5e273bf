# shellcheck shell=bash
# Sourced after lib.sh by the scripts that set up nodes on Docker. The lab needs --packages docker.io.

# no_metadata HOST keeps old kubelets from asking for a cloud's instance metadata, which delays each start by up to 20 s.
no_metadata() {
	printf '%s\n' '[Unit]' 'After=network-online.target' 'Before=kubelet.service' '[Service]' 'Type=oneshot' \
		'ExecStart=/usr/sbin/ip route replace unreachable 169.254.169.254' '[Install]' 'WantedBy=multi-user.target' |
		put "$1" /etc/systemd/system/no-metadata.service
	run "$1" systemctl enable -q --now no-metadata
}

# start_docker HOST CGROUP-DRIVER
start_docker() {
	no_metadata "$1"
	# On the host's overlay root, Docker would fall back to vfs.
	jq -n --arg driver "$2" '{"exec-opts": ["native.cgroupdriver=\($driver)"], "data-root": "/var/lib/containerd/docker",
		"storage-driver": "overlay2"}' | put "$1" /etc/docker/daemon.json
	# Docker sets the policy of FORWARD to DROP, and the routed pod network adds no rules of its own.
	printf '%s\n' '[Service]' 'ExecStartPost=/usr/sbin/iptables -P FORWARD ACCEPT' | put "$1" /etc/systemd/system/docker.service.d/forward.conf
	# A lab host can grant neither a negative OOM score nor every capability, so a wrapper takes them out of each container's request.
	on "$1" <<-'EOF'
		granted=$(setpriv -d 2>/dev/null | sed -n 's/^Capability bounding set: //p' | tr , '\n')
		missing=$(setpriv --list-caps | grep -vxF "$granted" | tr a-z A-Z | paste -sd'|')
		install /dev/stdin /usr/local/sbin/runc <<END
		#!/bin/sh
		for arg; do
		  [ "\${previous:-}" != --bundle ] || sed -i -E 's/("oomScoreAdj":)-[0-9]+/\10/; s/,"CAP_($missing)"//g' "\$arg/config.json"
		  previous=\$arg
		done
		exec /usr/sbin/runc "\$@"
		END
		echo 'disabled_plugins = ["cri"]' >/etc/containerd/config.toml
		systemctl daemon-reload
		systemctl restart containerd docker
	EOF
}

# remove_docker HOST leaves only the containerd package, which a lab host could not download.
remove_docker() {
	no_metadata "$1"
	on "$1" <<-'EOF'
		systemctl stop docker.socket docker
		dpkg --purge docker.io >/dev/null 2>&1 </dev/null
		ip link del docker0 2>/dev/null || true
		nft flush ruleset
		rm -rf /var/lib/docker /etc/docker /run/docker /run/docker.sock
	EOF
}

# fetch_old adds $KUBERNETES to the artifact store, with $ETCD_VERSION or its default etcd, and the CoreDNS that needs no compiling.
# shellcheck disable=SC2034,SC2154 # the variables of lib.sh
fetch_old() {
	local file
	file=$(mktemp)
	cat >"$file" <<-EOF
		apiVersion: quorate.dev/v1alpha1
		kind: Cluster
		metadata: {name: artifacts}
		spec:
		  kubernetes: {version: v$KUBERNETES, flavour: kubeadm}
		  artifacts: {versions: {coredns: 1.8.4${ETCD_VERSION:+, etcd: $ETCD_VERSION}}}
		  adopted: {from: kubeadm, hosts: [cp1]}
		  network: {cni: none, proxyMode: iptables}
		  loadBalancer: {kind: none}
		  hosts: [{name: cp1, address: 192.0.2.1, roles: [control-plane]}, {name: w1, address: 192.0.2.2, roles: [worker]}]
	EOF
	"$quorate" artifacts build -f "$file" >/dev/null
	rm "$file"
	store=$(list_store) kubectl=$(mounted kubectl "$KUBERNETES")
}
