#!/usr/bin/env bash
# old.sh LAB CONTROL-PLANE-NODE WORKER...: a kubeadm cluster of 1.17 to 1.23 on Docker. See README.md.
set -euo pipefail
lab=${1:?usage: old.sh LAB CONTROL-PLANE-NODE WORKER...} first=${2:?name the hosts} nodes=("${@:2}")
export KUBERNETES=${KUBERNETES:-1.21.2}
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=docker.sh
. "$here/docker.sh"
address=$(lab_hosts | awk -v h="$first" '$1 == h { print $2 }') token=abcdef.$(openssl rand -hex 8)
driver=systemd # kubeadm's default from 1.21
[ "$(cut -d. -f2 <<<"$KUBERNETES")" -ge 21 ] || driver=cgroupfs

prepare() {
	[[ " ${nodes[*]} " == *" $1 "* ]] || { remove_docker "$1"; return; }
	start_docker "$1" $driver
	run "$1" install -t /usr/bin "$(mounted kubelet)" "$(mounted kubeadm)" "$(mounted kubectl)"
	put "$1" /usr/lib/systemd/system/kubelet.service <<-EOF
		[Unit]
		After=network-online.target docker.service

		[Service]
		ExecStart=/usr/bin/kubelet
		Restart=always
		StartLimitInterval=0
		RestartSec=10

		[Install]
		WantedBy=multi-user.target
	EOF
	put "$1" /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf <<-'EOF'
		[Service]
		Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
		Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
		EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
		EnvironmentFile=-/etc/sysconfig/kubelet
		ExecStart=
		ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
	EOF
	run "$1" systemctl enable -q kubelet
}

kubeadm() {
	local out
	out=$(run "$1" kubeadm "${@:2}" --ignore-preflight-errors=SystemVerification 2>&1) || die "kubeadm $2 on $1:"$'\n'"$(tail -n 30 <<<"$out")"
}
join() { kubeadm "$1" join "$address:6443" --token "$token" --discovery-token-unsafe-skip-ca-verification; }

fetch_old
bash "$here/registry.sh" "$lab"
mapfile -t all < <(lab_hosts | cut -d' ' -f1)
each prepare "${all[@]}"
put "$first" /root/kubeadm.yaml <<EOF
apiVersion: kubeadm.k8s.io/v1beta2
kind: InitConfiguration
bootstrapTokens: [{token: $token}]
localAPIEndpoint: {advertiseAddress: $address}
---
apiVersion: kubeadm.k8s.io/v1beta2
kind: ClusterConfiguration
kubernetesVersion: v$KUBERNETES
networking: {podSubnet: 10.244.0.0/16}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
oomScoreAdj: 0
evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
imageGCHighThresholdPercent: 100
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0}
oomScoreAdj: 0
EOF
kubeadm "$first" init --config /root/kubeadm.yaml
sed 's,@CHAINED@,,' "$here/addons/pod-network.yaml" | kube "$first" apply -f - >/dev/null
kube "$first" apply -f - <"$here/addons/web.yaml" >/dev/null
each join "${nodes[@]:1}"
on "$first" >/dev/null <<EOF
export KUBECONFIG=/etc/kubernetes/admin.conf
rm /root/kubeadm.yaml
kubeadm token delete $token
# The registry's CoreDNS is 1.8.4 under every tag, and reads EndpointSlices.
kubectl create clusterrole coredns-slices --verb=list,watch --resource=endpointslices.discovery.k8s.io
kubectl create clusterrolebinding coredns-slices --clusterrole=coredns-slices --serviceaccount=kube-system:coredns
EOF
TIMEOUT=300 bash "$here/check.sh" "$lab" "$first" "${nodes[@]}"
