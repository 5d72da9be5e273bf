#!/usr/bin/env bash
# registry.sh LAB [stop]: a read-only image registry on the lab's gateway, which stands in for the public ones. See README.md.
set -euo pipefail
lab=${1:?usage: registry.sh LAB [stop]}
# shellcheck source=lib.sh
. "$(dirname "$0")/lib.sh"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/quorate/foreign
state=/run/quorate-foreign/$lab
hub='registry-1.docker.io' k8s='registry.k8s.io' gcr='k8s.gcr.io'

# tag MANIFEST NAME:TAG... publishes a manifest under these names.
tag() {
	local name
	for name in "${@:2}"; do
		mkdir -p "$state/tags/${name%:*}"
		ln -sf "$cache/blobs/sha256/$1" "$state/tags/${name%:*}/${name##*:}"
	done
}

# Publishes the images of $KUBERNETES and of the current versions in the store, under the names that the installers use.
publish_kubernetes() {
	local sum archive manifest name
	while read -r sum archive; do
		[ -e "$cache/$sum.json" ] || { tar -xf "$archive" -C "$cache" --skip-old-files blobs index.json && mv "$cache/index.json" "$cache/$sum.json"; }
		while read -r manifest name; do
			tag "$manifest" "$name" "$gcr/${name#*/}"
			case $name in
			*/pause:*) tag "$manifest" {"$k8s","$hub/kubesphere"}/pause:{3.9,3.10,"${name##*:}"} ;;
			*/coredns:*) tag "$manifest" "$k8s/coredns/coredns:v1.12.0" "$hub/coredns/coredns:1.9.3" "$gcr"/coredns{:1.6.5,/coredns:v1.8.{0,6}} ;;
			*/etcd:3.5.*) tag "$manifest" "$gcr/etcd:3.5.1-0" ;;
			*/kube-*) tag "$manifest" "$hub/kubesphere/${name##*/}" ;;
			esac
		done < <(jq -r '.manifests[] | "\(.digest[7:]) \(.annotations["io.containerd.image.name"])"' "$cache/$sum.json")
	done < <(jq -r --arg own "v${KUBERNETES:-}" '.files[] | select(.present and .name == "images-kubeadm.tar" and .arch == "amd64") |
		select(.version == $own or .version >= "v1.33") | "\(.sha256) \(.path)"' <<<"$store")
}

# blob MEDIA-TYPE stores standard input and prints its descriptor.
blob() {
	local sum
	cat >"$cache/blob"
	sum=$(sha256sum <"$cache/blob" | cut -c-64)
	printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%d}\n' "$1" "$sum" "$(stat -c %s "$cache/blob")"
	mv "$cache/blob" "$cache/blobs/sha256/$sum"
}

# layer FUNCTION packs what the function puts into the current directory.
layer() (
	set -e
	dir=$(mktemp -d) && trap 'rm -r "$dir"' EXIT
	cd "$dir"
	"$1"
	tar -c --sort=name --mtime=@0 --owner=0 --group=0 -- * | blob layer.v1.tar
)

debian_binaries() {
	local files=(/bin/{sh,cp,mv,mkdir,sleep,ip} /usr/bin/{curl,jq} /usr/sbin/{nginx,haproxy} /usr/lib/nginx/modules/ngx_stream_module.so)
	{ printf '%s\n' "${files[@]}"; ldd "${files[@]}" | grep -oP '\s\K/\S+'; } | sort -u | xargs cp -L --parents -t .
	mkdir -p etc run tmp var/lib/nginx var/log/nginx
	printf '%s\n' root:x:0:0::/:/bin/sh nobody:x:65534:65534::/:/bin/sh >etc/passwd
	printf '%s\n' root:x:0: nogroup:x:65534: >etc/group
	install -D -t entrypoints "$here"/entrypoints/*
}
cni_plugins() { install -D -t cni "$(stored bridge)" "$(stored host-local)" "$(stored loopback)" "$(stored portmap)"; }
coredns_binary() { install "$(stored coredns)" .; }

# image ENTRYPOINT LAYER... prints the digest of a new image's manifest.
image() {
	local layers config
	layers=$(jq -sc . <<<"${*:2}")
	config=$(jq -c --arg entry "/entrypoints/$1" '{architecture: "amd64", os: "linux", rootfs: {type: "layers", diff_ids: map(.digest)},
		config: {Entrypoint: [$entry], Env: ["PATH=/usr/sbin:/usr/bin:/bin"]}}' <<<"$layers" | blob config.v1+json)
	jq -c --argjson config "$config" '{schemaVersion: 2, mediaType: "application/vnd.oci.image.manifest.v1+json", config: $config, layers: .}' \
		<<<"$layers" | blob manifest.v1+json | jq -r '.digest[7:]'
}

# Publishes the images that are packed from this machine's Debian binaries.
publish_addons() {
	local list debian cni coredns manifest names
	list=$cache/addons-$(cat "$here/registry.sh" "$here"/entrypoints/* | sha256sum | cut -c-16)
	if [ ! -e "$list" ]; then
		debian=$(layer debian_binaries)
		cni=$(layer cni_plugins)
		coredns=$(layer coredns_binary)
		cat >"$list.new" <<-EOF
			$(image nginx "$debian") $hub/library/nginx:1.28.0-alpine
			$(image haproxy "$debian") $hub/library/haproxy:2.9.6-alpine
			$(image pod-network "$debian" "$cni") $hub/example/pod-network:1
			$(image node-cache "$debian" "$coredns") $hub/kubesphere/k8s-dns-node-cache:1.22.20 $k8s/dns/k8s-dns-node-cache:1.25.0
		EOF
		mv "$list.new" "$list"
	fi
	while read -r manifest names; do
		# shellcheck disable=SC2086 # several names
		tag "$manifest" $names
	done <"$list"
}

configure() {
	[ -e "$state/tls.crt" ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=lab-registry \
		-addext "subjectAltName=DNS:$hub,DNS:$k8s,DNS:$gcr" -keyout "$state/tls.key" -out "$state/tls.crt" 2>/dev/null
	cat >"$state/nginx.conf" <<-EOF
		daemon off;
		master_process off;
		pid $state/nginx.pid;
		events {}
		http {
		  access_log $state/access.log;
		  server {
		    listen $gateway:443 ssl;
		    ssl_certificate $state/tls.crt;
		    ssl_certificate_key $state/tls.key;
		    default_type application/vnd.oci.image.manifest.v1+json;
		    location = /v2/ { return 200; }
		    location ~ ^/v2/.+/(?:blobs|manifests)/sha256:([0-9a-f]+)\$ { alias $cache/blobs/sha256/\$1; }
		    location ~ ^/v2/(.+)/manifests/([^/]+)\$ { alias $state/tags/\$host/\$1/\$2; }
		    location / { return 404; }
		  }
		}
	EOF
}

# Runs nginx until the lab's bridge is gone or the registry is stopped.
serve() {
	local fd nginx index
	for fd in /proc/"$BASHPID"/fd/*; do # a lock that the caller holds must not live on in this process
		fd=${fd##*/}
		[ "$fd" -le 2 ] || exec {fd}>&-
	done
	set +e
	trap '' HUP
	read -r index <"/sys/class/net/$bridge/ifindex"
	/usr/sbin/nginx -e stderr -c "$state/nginx.conf" &
	nginx=$!
	while [ "$(cat "/sys/class/net/$bridge/ifindex")" = "$index" ] && [ ! -e "$state/stop" ] && kill -0 $nginx; do sleep 0.5; done
	kill $nginx
	wait $nginx
	rm -r "$state"
	rmdir "${state%/*}"
}

responds() { curl -fs --noproxy '*' --cacert "$state/tls.crt" --resolve "$k8s:443:$gateway" "https://$k8s/v2/"; }

# Go programs, containerd among them, trust every certificate in /etc/ssl/certs.
connect() {
	on "$1" <<-EOF
		echo '$(cat "$state/tls.crt")' >/etc/ssl/certs/lab-registry.pem
		grep -q $k8s /etc/hosts || echo '$gateway $hub $k8s $gcr' >>/etc/hosts
	EOF
}

if [ "${2:-}" = stop ]; then
	[ ! -d "$state" ] || touch "$state/stop"
	for _ in $(seq 50); do [ -d "$state" ] || exit 0; sleep 0.1; done
	rm -r "$state" # no process was left to do it
	exit
fi
mapfile -t running < <(lab_hosts | awk '$3 == "true" { print $1 }')
[ ${#running[@]} -gt 0 ] || die "lab $lab has no running hosts"
gateway=$(run "${running[0]}" ip -4 route show default | awk '{ print $3 }')
[ -n "$gateway" ] || die "lab $lab has no IPv4 gateway"
bridge=$(ip -o addr show to "$gateway" | awk '{ print $2 }')
mkdir -p "$cache/blobs/sha256" "$state"
publish_kubernetes
publish_addons
if ! responds; then
	configure
	serve </dev/null >"$state/error.log" 2>&1 &
	for _ in $(seq 50); do responds && break; sleep 0.1; done
	responds || die "nginx does not serve $gateway:443; is the port in use?"
fi
each connect "${running[@]}"
