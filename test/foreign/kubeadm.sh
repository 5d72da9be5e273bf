# shellcheck shell=sh
# kubeadm.sh LAB CONTROL-PLANE HOST...: sets a kubeadm cluster up on lab hosts, as people do by hand. See README.md.
set -eu
here=$(dirname "$0") lab=$1 first=$2
shift
quorate=${QUORATE:-quorate}
on() { h=$1; shift; "$quorate" lab exec "$lab/$h" -- sh -c "$*"; }
kubernetes=${KUBERNETES:-1.36.3}
store=$(sh "$here/store.sh" "$kubernetes")
list=$(printf '%s' "$store" | jq -r --arg v "$kubernetes" '.files[] |
	select(.present and .arch == "amd64" and ((.component | IN("kubernetes", "images-kubeadm") | not) or (.version | ltrimstr("v")) == $v)) | "\(.sha256) \(.name)"')
[ -n "$list" ] || { echo "the artifact store is empty: make artifacts" >&2; exit 1; }
# A virtual machine does not see the store.
send() {
	printf '%s' "$store" | jq -r --arg list "$list" '[.files[] | select(.sha256 | inside($list)) |
		select(.name | test("^(kube(let|adm|ctl)$|containerd|ctr|runc|crictl|bridge|host-local|portmap|loopback|images-kubeadm)"))] |
		group_by(.name)[][-1].path' | tar -cP -T - --transform 's,.*/sha256/,usr/share/quorate/store/sha256/,' | on "$1" "tar -x -C /"
}
# The store has the etcd and CoreDNS that quorate chooses for a minor version, which are not always kubeadm's.
etcd_tag=$(awk -v v="$kubernetes" 'index(v, $1 ".") == 1 { print $2 "-0" }' "$here/../../internal/config/release/sets.txt") dns_tag=
for archive in $(printf '%s' "$store" | jq -r '.files[] | select(.present and .name == "images-kubeadm.tar") | .path'); do
	tar -xOf "$archive" index.json | grep -qF "/etcd:$etcd_tag" || list=$(echo "$list" | grep -vF "$(basename "${archive%/*}")")
	[ -z "${PROXY_MODE:-}" ] || grep -qaF /tmp/iptables-backend "$archive" || list=$(echo "$list" | grep -vF "$(basename "${archive%/*}")")
	case $list in *"$(basename "${archive%/*}")"*) # the hosts import the last of these
		dns_tag=$(tar -xOf "$archive" index.json | sed -n 's,.*/coredns:\([^"]*\).*,\1,p' | head -n 1) ;;
	esac
done
# All nodes share the configuration of the kubelet and kube-proxy, so it has the settings for containers if any node is one.
machine='# ' ignored= slow=
for h; do
	if on "$h" "systemd-detect-virt -qc"; then machine= ignored=SystemVerification; else slow=1; fi
done
pids=
for h; do
	on "$h" "test -d /usr/share/quorate/store" || send "$h" &
	pids="$pids $!"
done
for p in $pids; do wait "$p"; done
pids=
for h; do
	printf '%s\n' "$list" | "$quorate" lab exec "$lab/$h" -- sh -c "$(cat "$here/host.sh")" &
	pids="$pids $!"
done
for p in $pids; do wait "$p"; done
address=$(on "$first" "ip -o addr show scope global | sed -n 's/.* inet6* \([^/]*\).*/\1/p' | head -n 1")
case $address in *:*) server="[$address]:6443" ;; *) server=$address:6443 ;; esac
token=abcdef.0123456789abcdef
endpoint=${ENDPOINT:-}
pki=/etc/kubernetes/pki version=v1beta4 args='[{name: event-ttl, value: 2h}]' places= member= dns=
defaults=$(on "$first" "kubeadm config images list --kubernetes-version v$kubernetes")
case $defaults in *"/etcd:$etcd_tag"*) ;; *) member="imageTag: $etcd_tag, " ;; esac
case $defaults in *"/coredns:$dns_tag"*) ;; *) dns="dns: {imageTag: $dns_tag}" ;; esac
if [ -n "${OLD:-}" ]; then # as somebody has it who began years ago
	pki=/etc/k8s/pki version=v1beta3 args='{event-ttl: 2h}' places='certificatesDir: /etc/k8s/pki' member="${member}dataDir: /data/etcd"
fi
etcd=${member:+"etcd: {local: {$member}}"}
gates= since31=
case $kubernetes in 1.30.*) # its kube-proxy has nftables as an alpha feature
	version=v1beta3 args='{event-ttl: 2h}' gates='featureGates: {NFTablesProxyMode: true}' since31='# '
	ignored=$ignored,FileExisting-conntrack ;;
esac
# This check should only warn about a proxy. Older versions put an IPv4 address in brackets, which fails it if Go 1.26 built them.
case $kubernetes in 1.3[0-3].*) ignored=${ignored:+$ignored,}HTTPProxyCIDR ;; esac
if [ -n "${ETCD:-}" ]; then # on hosts of its own; control planes get a client's certificate
	dir=$(mktemp -d)
	KUBERNETES=$kubernetes QUORATE=$(realpath "$(command -v "$quorate")") sh "$here/etcd.sh" "$lab" "$dir" $ETCD
	etcd="etcd:
  external:
    endpoints: [$(cat "$dir/servers")]
    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
    keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key"
	on "$first" "mkdir -p /etc/kubernetes/pki/etcd"
	for f in etcd/ca.crt apiserver-etcd-client.crt apiserver-etcd-client.key; do
		on "$first" "umask 077; cat >/etc/kubernetes/pki/$f" <"$dir/${f#etcd/}"
	done
	rm -r "$dir"
	# a file beside the certificates, which a pod sees without a volume
	args="[{name: event-ttl, value: 2h}, {name: audit-policy-file, value: $pki/audit.yaml}, {name: audit-log-path, value: '-'}]"
	on "$first" "printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: None}]\n' >$pki/audit.yaml"
fi
on "$first" "cat >/root/kubeadm.yaml" <<EOF
apiVersion: kubeadm.k8s.io/$version
kind: InitConfiguration
bootstrapTokens: [{token: $token, ttl: 1h}]
certificateKey: "$(printf 'ab%.0s' $(seq 32))"
localAPIEndpoint: {advertiseAddress: "$address", bindPort: 6443}
${slow:+timeouts:
  controlPlaneComponentHealthCheck: 12m}
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  ignorePreflightErrors: [$ignored]
---
apiVersion: kubeadm.k8s.io/$version
kind: ClusterConfiguration
kubernetesVersion: v$kubernetes
${endpoint:+controlPlaneEndpoint: $endpoint}
$places
$etcd
$dns
networking: {podSubnet: "${PODS:-10.244.0.0/16}", serviceSubnet: "${SERVICES:-10.96.0.0/12}"}
apiServer:
  certSANs: [k8s.example.com, 203.0.113.7]
  extraArgs: $args
  extraVolumes:
    - {name: extra, hostPath: /etc/kubernetes/extra, mountPath: /etc/kubernetes/extra, readOnly: true, pathType: DirectoryOrCreate}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: systemd
$since31${machine}failCgroupV1: false
${machine}oomScoreAdj: 0
${machine}evictionHard: {memory.available: 100Mi, nodefs.available: 1%, imagefs.available: 1%}
${machine}imageGCHighThresholdPercent: 100
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: ${PROXY_MODE:-nftables}
$gates
${machine}conntrack: {maxPerCore: 0}
${machine}oomScoreAdj: 0
EOF
if [ -n "$endpoint" ] && [ "$endpoint" != "$server" ]; then
	for h; do on "$h" "grep -qwF '${endpoint%:*}' /etc/hosts || echo '$address ${endpoint%:*}' >>/etc/hosts"; done
fi
on "$first" "kubeadm init ${endpoint:+--upload-certs} --config /root/kubeadm.yaml >/root/init.log 2>&1 || { tail -n 20 /root/init.log >&2; exit 1; }"
on "$first" "mkdir -p /root/.kube && cp /etc/kubernetes/admin.conf /root/.kube/config"
if [ -n "${OLD:-}" ]; then # kubeadm has written its configuration in the newest version
	on "$first" "awk '/^---/ { n++; next } n == 1' /root/kubeadm.yaml >/root/ClusterConfiguration
kubectl -n kube-system create configmap kubeadm-config --from-file=/root/ClusterConfiguration --dry-run=client -o yaml | kubectl replace -f - >/dev/null
rm /root/ClusterConfiguration"
fi
on "$first" "rm /root/kubeadm.yaml"
hash=$(on "$first" "openssl x509 -pubkey -in $pki/ca.crt | openssl pkey -pubin -outform der | sha256sum | cut -d' ' -f1")
joined=$first
for h; do
	case " $first ${LATER:-} " in *" $h "*) continue ;; esac
	joined="$joined $h" more=
	case $h in
	cp*) more="--control-plane --certificate-key $(printf 'ab%.0s' $(seq 32))" ;;
	*) # kubeadm brings it to its own place only
		[ -z "${OLD:-}" ] || on "$first" "cat $pki/ca.crt" | on "$h" "mkdir -p $pki && cat >$pki/ca.crt" ;;
	esac
	on "$h" "kubeadm join '${endpoint:-$server}' --token $token --discovery-token-ca-cert-hash sha256:$hash $more \
		--ignore-preflight-errors=$ignored >/root/join.log 2>&1 || { tail -n 20 /root/join.log >&2; exit 1; }"
done
sh "$here/network.sh" "$lab" $joined
on "$first" "kubectl create deployment web --image=\$(kubeadm config images list --kubernetes-version v$kubernetes | grep /pause:) --replicas=2 >/dev/null
kubeadm token list -o jsonpath='{.token}{\"\n\"}' | while read -r t; do kubeadm token delete \"\$t\" >/dev/null; done
kubectl wait --for=condition=Ready node --all --timeout=180s >/dev/null
case '$joined' in *' w'*) ;; *) kubectl taint node --all node-role.kubernetes.io/control-plane- >/dev/null ;; esac # no worker
kubectl rollout status deployment/web --timeout=180s >/dev/null
kubectl -n kube-system rollout status deployment/coredns --timeout=180s >/dev/null"
