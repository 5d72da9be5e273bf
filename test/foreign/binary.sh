#!/usr/bin/env bash
# binary.sh LAB [HOST...]: makes a cluster of systemd units on hosts of a lab (all, or those named; control planes, and workers), as guides do it by hand:
# certificates by openssl in the style of cfssl, units under names and paths of their own, kube-nginx on every host at 127.0.0.1:8443.
# Of quorate it uses the lab and the programs of the artefact store, and nothing else: QUORATE is the program (default: quorate on the path).
# With CA_KEY=no in the environment the key of the CA comes to no host. ENCRYPTED lists the resources to encrypt at rest (default: secrets).
# With SHARED_PORT=yes, nginx is named kube-lb and has the API server's port on loopback, as kubeasz installs it.
# With NODE_NAMES=address, each node is named after its address.
# With SECOND_TOKEN_KEY=yes, the API server has a second --service-account-key-file, after the signer's.
# With MASTER_KUBELET=yes, the control plane hosts are nodes too.
# With SAME_SUBJECT=yes, the API server's certificate has the CA's subject, and no certificate names its issuer's key.
# With ETCD_DEFAULTS=yes, the only etcd member has no flags.
# If the lab has etcd hosts, they run etcd instead of the control plane hosts.
# Before 1.24, the workers run Docker, and the API server has no service account issuer.
# It leaves DIR/admin.kubeconfig and the CA in DIR (default: a new folder, whose name it prints).
set -euo pipefail
lab=${1:?usage: binary.sh LAB [HOST...]}; shift
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
# shellcheck source=docker.sh
. "$here/docker.sh"
version=${KUBERNETES:-1.36.3} etcdutl=etcdutl
old() { [ "$(cut -d. -f2 <<<"$version")" -lt 24 ]; }
if old; then
	etcdutl=
	fetch_old
	bash "$here/registry.sh" "$lab"
fi
dir=${DIR:-$(mktemp -d /tmp/foreign-binary.XXXXXX)}
mkdir -p "$dir/pki"; chmod 700 "$dir" "$dir/pki"; cd "$dir"

nginx=nginx listen='*:8443'
[ "${SHARED_PORT:-no}" = no ] || nginx=kube-lb listen=127.0.0.1:6443

chosen="$*" list=$("$quorate" lab list -o json)
hosts() { # ROLE: names and addresses
	jq -r --arg lab "$lab" --arg role "$1" --arg only "$chosen" '.. | objects | select(.lab? == $lab and .role? == $role) | .host as $n |
		select($only == "" or ($only | split(" ") | any(. == $n))) | "\(.host) \(.address)"' <<<"$list"
}
declare -A IP; masters=() workers=()
while read -r n a; do masters+=("$n"); IP[$n]=$a; done < <(hosts control-plane)
while read -r n a; do workers+=("$n"); IP[$n]=$a; done < <(hosts worker)
dedicated=()
while read -r n a; do dedicated+=("$n"); IP[$n]=$a; done < <(hosts etcd)
members=("${dedicated[@]}")
[ ${#members[@]} -gt 0 ] || members=("${masters[@]}")
[ ${#masters[@]} -gt 0 ] || { echo "lab $lab has no control planes" >&2; exit 1; }

BIN=/opt/k8s/bin CERT=/etc/kubernetes/cert DATA=/data/k8s SERVICES=10.254.0.0/16 KUBERNETES_IP=10.254.0.1 PODS=172.30.0.0/16
SHARE=172.30.%s.0/24 ANYWHERE=0.0.0.0/0 L= R= # the last two stand around an address before a port
case ${IP[*]} in *:*) SERVICES=fd00:254::/112 KUBERNETES_IP=fd00:254::1 PODS=fd00:30::/48 SHARE=fd00:30:0:%s::/64 ANYWHERE=::/0 L=[ R=] ;; esac

# --- names: each host knows the others
names() { local h; for h in "${masters[@]}" "${workers[@]}"; do echo "${IP[$h]} $h"; done; }
named() { on "$1" <<<"grep -q 'the cluster' /etc/hosts || printf '%s\n' '# the cluster' '$(names)' >>/etc/hosts"; }

# --- programs: copies, in a folder of their own
at() { # FILE: where hosts have it
	jq -re --arg n "$1" --arg etcd "${ETCD_VERSION:-}" '[.files[] | select(.component != "etcd" or (.version | startswith($etcd))) |
		select(.present and .name == $n and (.component != "kubernetes" or .version == "'"$version"'"))][-1].path // empty' <<<"$store" | sed "s,^.*/quorate/store,/usr/share/quorate/store,"
}
programs() {
	local h=$1 p script="mkdir -p $BIN $DATA/kube-nginx/logs $CERT"
	for p in etcd etcdctl $etcdutl kube-apiserver kube-controller-manager kube-scheduler kubectl; do script+="; install -m 755 $(at $p) $BIN/$p"; done
	on "$h" <<<"$script; install -m 755 /usr/sbin/nginx $BIN/$nginx"
}

# --- certificates, in cfssl's style: RSA 2048, a long subject, PKCS #1 keys, one CA for everything
certificate() { # FILE CN O [SAN...]
	local file=$1 cn=$2 o=$3; shift 3
	local san="" s
	for s in "$@"; do case $s in *:*) san+=",IP:$s" ;; *[!0-9.]*) san+=",DNS:$s" ;; *) san+=",IP:$s" ;; esac; done
	openssl genrsa -traditional -out "pki/$file-key.pem" 2048 2>/dev/null
	openssl req -new -key "pki/$file-key.pem" -subj "/C=CN/ST=Shang Hai/L=ShangHai/O=$o/OU=System/CN=$cn" -out "pki/$file.csr"
	printf '%s\n' 'keyUsage=critical,digitalSignature,keyEncipherment' 'extendedKeyUsage=serverAuth,clientAuth' 'basicConstraints=critical,CA:FALSE' \
		'subjectKeyIdentifier=hash' 'authorityKeyIdentifier=keyid' ${san:+"subjectAltName=${san#,}"} >"pki/$file.ext"
	[ "${SAME_SUBJECT:-no}" = no ] || sed -i 's/=keyid/=none/' "pki/$file.ext"
	openssl x509 -req -in "pki/$file.csr" -CA pki/ca.pem -CAkey pki/ca-key.pem -set_serial "0x$(openssl rand -hex 16)" -days 3650 -sha256 -extfile "pki/$file.ext" \
		-out "pki/$file.pem" 2>/dev/null
}
certificates() {
	local addresses=() peers=() h ca=kubernetes-ca
	[ "${SAME_SUBJECT:-no}" = no ] || ca=kubernetes
	for h in "${masters[@]}"; do addresses+=("${IP[$h]}"); done
	openssl genrsa -traditional -out pki/ca-key.pem 2048 2>/dev/null
	openssl req -x509 -new -key pki/ca-key.pem -days 36500 -sha256 -subj "/C=CN/ST=Shang Hai/L=ShangHai/O=k8s/OU=System/CN=$ca" \
		-addext keyUsage=critical,keyCertSign,cRLSign -out pki/ca.pem
	certificate kubernetes kubernetes k8s 127.0.0.1 "${addresses[@]}" $KUBERNETES_IP kubernetes kubernetes.default kubernetes.default.svc \
		kubernetes.default.svc.cluster kubernetes.default.svc.cluster.local k8s.example.org
	for h in "${members[@]}"; do peers+=("${IP[$h]}"); done
	certificate etcd etcd k8s 127.0.0.1 "${peers[@]}"
	certificate admin admin system:masters
	certificate kube-controller-manager system:kube-controller-manager system:kube-controller-manager 127.0.0.1 "${addresses[@]}"
	certificate kube-scheduler system:kube-scheduler system:kube-scheduler 127.0.0.1 "${addresses[@]}"
	certificate proxy-client aggregator k8s
	openssl genrsa -traditional -out pki/sa-key.pem 2048 2>/dev/null
	openssl rsa -in pki/sa-key.pem -pubout -out pki/sa.pem 2>/dev/null
}

kubeconfig() { # NAME USER: with everything in it, by kubectl's own conventions
	cat <<-EOF
	apiVersion: v1
	kind: Config
	clusters:
	- name: kubernetes
	  cluster:
	    certificate-authority-data: $(base64 -w 0 pki/ca.pem)
	    server: https://127.0.0.1:${listen#*:}
	contexts:
	- name: $2
	  context: {cluster: kubernetes, user: "$2"}
	current-context: "$2"
	users:
	- name: "$2"
	  user:
	    client-certificate-data: $(base64 -w 0 "pki/$1.pem")
	    client-key-data: $(base64 -w 0 "pki/$1-key.pem")
	EOF
}

initial() { local h out=""; for h in "${members[@]}"; do out+=",${IP[$h]}=https://$L${IP[$h]}$R:2380"; done; echo "${out#,}"; }
servers() { local h out=""; for h in "${members[@]}"; do out+=",https://$L${IP[$h]}$R:2379"; done; echo "${out#,}"; }

# --- units
etcd_unit() {
	cat <<-EOF
	[Unit]
	Description=Etcd Server
	After=network.target
	After=network-online.target
	Wants=network-online.target
	Documentation=https://github.com/coreos

	[Service]
	Type=notify
	WorkingDirectory=$DATA/etcd
	ExecStart=$BIN/etcd \\
	  --data-dir=$DATA/etcd/data \\
	  --wal-dir=$DATA/etcd/wal \\
	  --name=$1 \\
	  --cert-file=$CERT/etcd.pem \\
	  --key-file=$CERT/etcd-key.pem \\
	  --trusted-ca-file=$CERT/ca.pem \\
	  --peer-cert-file=$CERT/etcd.pem \\
	  --peer-key-file=$CERT/etcd-key.pem \\
	  --peer-trusted-ca-file=$CERT/ca.pem \\
	  --peer-client-cert-auth \\
	  --client-cert-auth \\
	  --listen-peer-urls=https://$L$1$R:2380 \\
	  --initial-advertise-peer-urls=https://$L$1$R:2380 \\
	  --listen-client-urls=https://$L$1$R:2379,http://127.0.0.1:2379 \\
	  --advertise-client-urls=https://$L$1$R:2379 \\
	  --initial-cluster-token=etcd-cluster-0 \\
	  --initial-cluster=$(initial) \\
	  --initial-cluster-state=new \\
	  --auto-compaction-mode=periodic \\
	  --auto-compaction-retention=1 \\
	  --quota-backend-bytes=6442450944 \\
	  --heartbeat-interval=250 \\
	  --election-timeout=2000
	Restart=on-failure
	RestartSec=5
	LimitNOFILE=65536

	[Install]
	WantedBy=multi-user.target
	EOF
}
apiserver_unit() {
	cat <<-EOF
	[Unit]
	Description=Kubernetes API Server
	Documentation=https://github.com/GoogleCloudPlatform/kubernetes
	After=network.target

	[Service]
	WorkingDirectory=$DATA/kube-apiserver
	ExecStart=$BIN/kube-apiserver \\
	  --advertise-address=$1 \\
	  --default-not-ready-toleration-seconds=360 \\
	  --default-unreachable-toleration-seconds=360 \\
	  --max-mutating-requests-inflight=2000 \\
	  --max-requests-inflight=4000 \\
	  --delete-collection-workers=2 \\
	  --encryption-provider-config=/etc/kubernetes/encryption-config.yaml \\
	  --etcd-cafile=$CERT/ca.pem \\
	  --etcd-certfile=$CERT/kubernetes.pem \\
	  --etcd-keyfile=$CERT/kubernetes-key.pem \\
	  --etcd-servers=$(servers) \\
	  --bind-address=$1 \\
	  --secure-port=6443 \\
	  --tls-cert-file=$CERT/kubernetes.pem \\
	  --tls-private-key-file=$CERT/kubernetes-key.pem \\
	  --audit-log-maxage=15 \\
	  --audit-log-maxbackup=3 \\
	  --audit-log-maxsize=100 \\
	  --audit-log-truncate-enabled \\
	  --audit-log-path=$DATA/kube-apiserver/audit.log \\
	  --audit-policy-file=/etc/kubernetes/audit-policy.yaml \\
	  --profiling \\
	  --anonymous-auth=false \\
	  --client-ca-file=$CERT/ca.pem \\
	  --enable-bootstrap-token-auth \\
	  --requestheader-allowed-names="aggregator" \\
	  --requestheader-client-ca-file=$CERT/ca.pem \\
	  --requestheader-extra-headers-prefix="X-Remote-Extra-" \\
	  --requestheader-group-headers=X-Remote-Group \\
	  --requestheader-username-headers=X-Remote-User \\
	  --service-account-issuer=https://kubernetes.default.svc \\
	  --service-account-key-file=$CERT/sa.pem \\
	  --service-account-signing-key-file=$CERT/sa-key.pem \\
	  --authorization-mode=Node,RBAC \\
	  --runtime-config=api/all=true \\
	  --enable-admission-plugins=NodeRestriction \\
	  --allow-privileged=true \\
	  --event-ttl=168h \\
	  --kubelet-certificate-authority=$CERT/ca.pem \\
	  --kubelet-client-certificate=$CERT/kubernetes.pem \\
	  --kubelet-client-key=$CERT/kubernetes-key.pem \\
	  --kubelet-timeout=10s \\
	  --proxy-client-cert-file=$CERT/proxy-client.pem \\
	  --proxy-client-key-file=$CERT/proxy-client-key.pem \\
	  --service-cluster-ip-range=$SERVICES \\
	  --service-node-port-range=30000-32767 \\
	  --v=2
	Restart=on-failure
	RestartSec=10
	Type=notify
	LimitNOFILE=65536

	[Install]
	WantedBy=multi-user.target
	EOF
}
signing="--cluster-signing-cert-file=$CERT/ca.pem --cluster-signing-key-file=$CERT/ca-key.pem" ca_key=ca-key.pem
[ "${CA_KEY:-yes}" != no ] || signing= ca_key=
controller_manager_env() { # its flags are in a file
	cat <<-EOF
	# flags of kube-controller-manager
	KUBE_CONTROLLER_MANAGER_OPTS="--profiling \\
	--cluster-name=kubernetes --controllers=*,bootstrapsigner,tokencleaner \\
	--use-service-account-credentials=true --concurrent-deployment-syncs=10 \\
	--bind-address=0.0.0.0 --leader-elect --allocate-node-cidrs=true --cluster-cidr=$PODS \\
	--kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \\
	--authentication-kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \\
	--authorization-kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \\
	--client-ca-file=$CERT/ca.pem $signing \\
	--tls-cert-file=$CERT/kube-controller-manager.pem --tls-private-key-file=$CERT/kube-controller-manager-key.pem \\
	--service-cluster-ip-range=$SERVICES --root-ca-file=$CERT/ca.pem --service-account-private-key-file=$CERT/sa-key.pem --v=2"
	EOF
}
controller_manager_unit() {
	cat <<-'EOF'
	[Unit]
	Description=Kubernetes Controller Manager

	[Service]
	EnvironmentFile=/etc/kubernetes/kube-controller-manager.env
	ExecStart=/opt/k8s/bin/kube-controller-manager $KUBE_CONTROLLER_MANAGER_OPTS
	Restart=on-failure
	RestartSec=5

	[Install]
	WantedBy=multi-user.target
	EOF
}
scheduler_unit() {
	cat <<-EOF
	[Unit]
	Description=Kubernetes Scheduler

	[Service]
	ExecStart=$BIN/kube-scheduler --leader-elect=true --kubeconfig /etc/kubernetes/kube-scheduler.kubeconfig "--bind-address=0.0.0.0" --v=2
	Restart=always
	RestartSec=5

	[Install]
	WantedBy=multi-user.target
	EOF
}
nginx_conf() {
	cat <<-EOF
	# the API servers, for everybody on this host
	load_module /usr/lib/nginx/modules/ngx_stream_module.so;
	worker_processes 1;
	events {
	    worker_connections  1024;
	}
	stream {
	    upstream apiserver {
	      hash \$remote_addr consistent;
	EOF
	local h; for h in "${masters[@]}"; do echo "      server $L${IP[$h]}$R:6443 max_fails=3 fail_timeout=30s;"; done
	cat <<-EOF
	    }
	    server {
	      listen $listen;
	      proxy_connect_timeout 1s;
	      proxy_pass apiserver;
	    }
	}
	EOF
}
nginx_unit() {
	cat <<-EOF
	[Unit]
	Description=kube-apiserver nginx proxy
	After=network.target
	After=network-online.target
	Wants=network-online.target

	[Service]
	Type=forking
	ExecStartPre=$BIN/$nginx \\
	             -c $DATA/kube-nginx/kube-nginx.conf \\
	             -p $DATA/kube-nginx -t
	ExecStart=$BIN/$nginx \\
	          -c $DATA/kube-nginx/kube-nginx.conf \\
	          -p $DATA/kube-nginx
	ExecReload=$BIN/$nginx \\
	           -c $DATA/kube-nginx/kube-nginx.conf \\
	           -p $DATA/kube-nginx -s reload
	PrivateTmp=true
	Restart=always
	RestartSec=5
	LimitNOFILE=65536

	[Install]
	WantedBy=multi-user.target
	EOF
}
units=/etc/systemd/system
nginx_on() {
	nginx_conf | put "$1" $DATA/kube-nginx/kube-nginx.conf
	nginx_unit | put "$1" $units/kube-nginx.service
}
master() {
	local h=$1 f
	programs "$h"
	tar -C pki -c ca.pem $ca_key kubernetes.pem kubernetes-key.pem etcd.pem etcd-key.pem proxy-client.pem proxy-client-key.pem sa.pem sa-key.pem \
		kube-controller-manager.pem kube-controller-manager-key.pem | run "$h" tar -C $CERT -x --no-same-owner
	put "$h" /etc/kubernetes/encryption-config.yaml 600 <encryption-config.yaml
	printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n' | put "$h" /etc/kubernetes/audit-policy.yaml
	for f in kube-controller-manager kube-scheduler; do kubeconfig $f system:$f | put "$h" /etc/kubernetes/$f.kubeconfig 600; done
	put "$h" /root/.kube/config 600 <admin.kubeconfig
	apiserver_unit "${IP[$h]}" | put "$h" $units/kube-apiserver.service
	! old || run "$h" sed -i -E '/--service-account-(issuer|signing)/d' $units/kube-apiserver.service
	if [ "${ETCD_DEFAULTS:-no}" = yes ]; then
		on "$h" <<-EOF
		sed -i -E '/--etcd-[a-z]+file/d; s,(--etcd-servers=)[^ ]+,\1http://127.0.0.1:2379,' $units/kube-apiserver.service
		EOF
	fi
	if [ "${SECOND_TOKEN_KEY:-no}" = yes ]; then
		openssl rsa -in pki/proxy-client-key.pem -pubout 2>/dev/null | put "$h" $CERT/sa-old.pem
		on "$h" <<<"sed -i 's,/sa\.pem,& --service-account-key-file $CERT/sa-old.pem,' $units/kube-apiserver.service"
	fi
	controller_manager_env | put "$h" /etc/kubernetes/kube-controller-manager.env
	controller_manager_unit | put "$h" $units/kube-controller-manager.service
	scheduler_unit | put "$h" $units/kube-scheduler.service
	nginx_on "$h"
	on "$h" <<-EOF
	mkdir -p $DATA/kube-apiserver
	systemctl daemon-reload
	systemctl enable -q kube-apiserver kube-controller-manager kube-scheduler kube-nginx
	EOF
}
etcd_host() {
	programs "$1"
	tar -C pki -c ca.pem etcd.pem etcd-key.pem | run "$1" tar -C $CERT -x --no-same-owner
}
member() {
	etcd_unit "${IP[$1]}" | put "$1" $units/kube-etcd.service
	[ "${ETCD_DEFAULTS:-no}" = no ] || on "$1" <<<"sed -i '/^ *--/d; /^ExecStart/s/ .*//' $units/kube-etcd.service"
	on "$1" <<-EOF
	mkdir -p $DATA/etcd/data $DATA/etcd/wal; chmod 700 $DATA/etcd/data $DATA/etcd/wal
	systemctl daemon-reload
	systemctl enable -q kube-etcd
	timeout 120 systemctl start kube-etcd
	EOF
}
serve() {
	on "$1" <<-EOF
	systemctl start kube-nginx
	systemctl start --no-block kube-apiserver
	timeout 180 sh -c 'until systemctl is-active -q kube-apiserver; do sleep 0.3; done'
	# The controller manager exits unless it can read this ConfigMap, which a new cluster gets after its API server has started.
	timeout 180 sh -c 'until $BIN/kubectl --kubeconfig /etc/kubernetes/kube-controller-manager.kubeconfig -n kube-system \
		get configmap extension-apiserver-authentication && $BIN/kubectl get --raw /readyz; do sleep 0.3; done' >/dev/null 2>&1
	systemctl start kube-controller-manager kube-scheduler
	timeout 120 sh -c 'until curl -sk https://127.0.0.1:10257/healthz && curl -sk https://127.0.0.1:10259/healthz; do sleep 0.3; done' >/dev/null
	EOF
}

# --- workers: containerd, kubelet, kube-nginx
worker() {
	local h=$1 p script="mkdir -p $BIN /opt/cni/bin /var/lib/kubelet $DATA/kube-nginx/logs $CERT /etc/containerd"
	for p in containerd containerd-shim-runc-v2 runc kubelet ctr crictl; do script+="; install -m 755 $(at $p) $BIN/$p"; done
	for p in bridge host-local loopback portmap; do script+="; install -m 755 $(at $p) /opt/cni/bin/$p"; done
	on "$h" <<<"$script; install -m 755 /usr/sbin/nginx $BIN/$nginx"
	local node=$h
	[ "${NODE_NAMES:-}" != address ] || node=${IP[$h]}
	certificate "kubelet-$h" "system:node:$node" system:nodes "$h" "${IP[$h]}"
	put "$h" $CERT/ca.pem <pki/ca.pem
	put "$h" $CERT/kubelet.pem <"pki/kubelet-$h.pem"
	put "$h" $CERT/kubelet-key.pem 600 <"pki/kubelet-$h-key.pem"
	kubeconfig "kubelet-$h" "system:node:$node" | put "$h" /etc/kubernetes/kubelet.kubeconfig 600
	put "$h" /etc/cni/net.d/10-bridge.conflist <<-EOF
	{"cniVersion":"1.0.0","name":"k8s","plugins":[{"type":"bridge","bridge":"cni0","isGateway":true,"ipMasq":true,
	 "ipam":{"type":"host-local","ranges":[[{"subnet":"$(printf "$SHARE" "${IP[$h]##*[.:]}")"}]],"routes":[{"dst":"$ANYWHERE"}]}}]}
	EOF
	put "$h" /etc/containerd/config.toml <<-EOF
	version = 3
	disabled_plugins = ['io.containerd.snapshotter.v1.blockfile', 'io.containerd.snapshotter.v1.devmapper', 'io.containerd.snapshotter.v1.erofs']
	[plugins.'io.containerd.cri.v1.images'.pinned_images]
	  sandbox = 'PAUSE'
	[plugins.'io.containerd.cri.v1.runtime']
	  restrict_oom_score_adj = true
	  [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc]
	    runtime_type = 'io.containerd.runc.v2'
	    [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
	      BinaryName = '$BIN/runc'
	      SystemdCgroup = true
	EOF
	put "$h" $units/containerd.service <<-EOF
	[Unit]
	Description=containerd
	[Service]
	Type=notify
	Environment=PATH=$BIN:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
	ExecStart=$BIN/containerd
	Delegate=yes
	KillMode=process
	Restart=always
	LimitNOFILE=1048576
	[Install]
	WantedBy=multi-user.target
	EOF
	put "$h" /etc/kubernetes/kubelet-config.yaml <<-EOF
	apiVersion: kubelet.config.k8s.io/v1beta1
	kind: KubeletConfiguration
	authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $CERT/ca.pem}}
	authorization: {mode: Webhook}
	tlsCertFile: $CERT/kubelet.pem
	tlsPrivateKeyFile: $CERT/kubelet-key.pem
	clusterDomain: cluster.local
	cgroupDriver: systemd
	failCgroupV1: false
	oomScoreAdj: 0
	evictionHard: {memory.available: 100Mi, nodefs.available: 1%}
	imageGCHighThresholdPercent: 100
	EOF
	put "$h" $units/kubelet.service <<-EOF
	[Unit]
	Description=Kubernetes Kubelet
	After=containerd.service
	Requires=containerd.service
	[Service]
	WorkingDirectory=/var/lib/kubelet
	ExecStart=$BIN/kubelet \\
	  --kubeconfig=/etc/kubernetes/kubelet.kubeconfig \\
	  --config=/etc/kubernetes/kubelet-config.yaml \\
	  --hostname-override=$node \\
	  --node-ip=${IP[$h]} \\
	  --v=2
	Restart=always
	RestartSec=5
	[Install]
	WantedBy=multi-user.target
	EOF
	nginx_on "$h"
	! old || { use_docker "$h"; return; }
	on "$h" <<-EOF
	systemctl daemon-reload
	systemctl enable -q containerd kubelet kube-nginx
	systemctl start containerd kube-nginx
	$BIN/ctr -n k8s.io images import --local $images >/dev/null
	sed -i "s,PAUSE,\$($BIN/ctr -n k8s.io images ls -q | grep /pause: | head -n 1)," /etc/containerd/config.toml
	systemctl restart containerd
	systemctl start kubelet
	EOF
}

use_docker() {
	on "$1" <<-EOF
	rm $units/containerd.service $BIN/{containerd*,runc,ctr,crictl}
	sed -i 's/containerd/docker/; s/--v=2/--network-plugin=cni &/' $units/kubelet.service
	sed -i '/failCgroupV1/d; /cgroupDriver/d' /etc/kubernetes/kubelet-config.yaml
	sed -i 's/"1.0.0"/"0.3.1"/' /etc/cni/net.d/10-bridge.conflist
	EOF
	start_docker "$1" cgroupfs
	run "$1" systemctl enable -q --now kube-nginx kubelet
}

kubectl() { run "${masters[0]}" $BIN/kubectl "$@"; }

each named "${masters[@]}" "${workers[@]}"
certificates
printf 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n- resources: [%s]\n  providers:\n  - aescbc: {keys: [{name: key1, secret: %s}]}\n  - identity: {}\n' \
	"${ENCRYPTED:-secrets}" "$(openssl rand -base64 32)" >encryption-config.yaml
kubeconfig admin admin >admin.kubeconfig
each master "${masters[@]}"
[ ${#dedicated[@]} = 0 ] || each etcd_host "${dedicated[@]}"
each member "${members[@]}"
each serve "${masters[@]}"
kubectl create clusterrolebinding kube-apiserver:kubelet-apis --clusterrole=system:kubelet-api-admin --user kubernetes
if [ ${#workers[@]} -gt 0 ]; then
	images=$(at images-systemd.tar || at images-kubeadm.tar)
	[ "${MASTER_KUBELET:-no}" = no ] || workers+=("${masters[@]}")
	each worker "${workers[@]}"
	timeout 120 sh -c "until \"$quorate\" lab exec $lab/${masters[0]} -- $BIN/kubectl get nodes | grep -w Ready >/dev/null; do sleep 1; done"
fi
echo "$dir"
