#!/usr/bin/env bash
# Installs what building, testing and labs need and this machine lacks; with the
# argument "quick", what make test needs; with "demo", what the demo needs; with "prebuilt", the same without compilers.
set -euo pipefail

die() { echo "setup: $*" >&2; exit 1; }

[ "$(uname -s)" = Linux ] || die "lab hosts are systemd-nspawn containers: they need Linux, and this is $(uname -s). On other systems: go build ./cmd/quorate"
[ "$(id -u)" = 0 ] || die "lab hosts need root; next: run the same command with sudo (or: make build lint, go test ./..., which do not need root)"

if [ "${1:-}" != prebuilt ]; then
	if ! command -v go >/dev/null; then
		die "Go was not found on the PATH or in /usr/local/go/bin; next: install Go 1.27 or newer from https://go.dev/dl/"
	fi
	version=$(go env GOVERSION)
	case $version in
	go1.2[7-9]* | go1.[3-9][0-9]* | devel*) ;;
	*) die "this is $version, and quorate needs go1.27 or newer; next: https://go.dev/dl/" ;;
	esac
fi

# Each command or file path to check, and the Debian package that provides it.
needs="
mmdebstrap mmdebstrap
systemd-nspawn systemd-container
systemd-analyze systemd
ssh openssh-client
nft nftables
ip iproute2
ss iproute2
nsenter util-linux
mount mount
modprobe kmod
ps procps
curl curl
jq jq
/usr/share/keyrings/debian-archive-keyring.gpg debian-archive-keyring
/etc/ssl/certs/ca-certificates.crt ca-certificates
"
[ "${1:-}" = prebuilt ] || needs+="
gcc gcc
pkg-config pkg-config
/usr/lib/*/libseccomp.a libseccomp-dev
/usr/lib/*/libc.a libc6-dev
"
[ "${1:-quick}" != quick ] || needs+="
sshd openssh-server
nginx nginx-light
/usr/lib/nginx/modules/ngx_stream_module.so libnginx-mod-stream
keepalived keepalived
haproxy haproxy
openssl openssl
socat socat
zstd zstd
iptables iptables
ipset ipset
conntrack conntrack
age age
gpg gpg
gpg-agent gpg-agent
bzip2 bzip2
xz xz-utils
zip zip
promtool prometheus
strace strace
shellcheck shellcheck
chromium chromium
qemu-aarch64-static qemu-user-static
qemu-system-x86_64 qemu-system-x86
qemu-img qemu-utils
mke2fs e2fsprogs
"
[ -n "${1:-}" ] || needs+="
dnf dnf
rpmbuild rpm
genisoimage genisoimage
sfdisk fdisk
createrepo_c createrepo-c
"
export PATH=$PATH:/usr/sbin:/sbin
missing=()
while read -r what package; do
	case $what in
	'') continue ;;
	/*) compgen -G "$what" >/dev/null && continue ;;
	*) command -v "$what" >/dev/null && continue ;;
	esac
	missing+=("$package")
done <<<"$needs"

if [ ${#missing[@]} -gt 0 ]; then
	mapfile -t missing < <(printf '%s\n' "${missing[@]}" | sort -u)
	command -v apt-get >/dev/null || die "this machine lacks ${missing[*]} (Debian package names) and has no apt-get; next: install them manually"
	echo "setup: installing ${missing[*]}"
	export DEBIAN_FRONTEND=noninteractive
	# Only the binaries are needed, so do not let the packages start services.
	policy=/usr/sbin/policy-rc.d
	if [ ! -e $policy ]; then
		printf '#!/bin/sh\nexit 101\n' >$policy
		chmod +x $policy
		trap 'rm -f $policy' EXIT
	fi
	log=$(mktemp)
	apt-get update -q >"$log" 2>&1 &&
		apt-get install -q -y --no-install-recommends "${missing[@]}" >>"$log" 2>&1 ||
		{ tail -n 25 "$log" >&2; die "apt-get failed, see above"; }
	rm -f "$log"
	for package in "${missing[@]}"; do
		case $package in
		haproxy) systemctl disable -q haproxy.service 2>/dev/null || true ;;
		keepalived) systemctl disable -q keepalived.service 2>/dev/null || true ;;
		prometheus) systemctl disable -q prometheus.service 2>/dev/null || true ;;
		nginx-light) systemctl disable -q nginx.service 2>/dev/null || true ;;
		openssh-server) systemctl disable -q ssh.service 2>/dev/null || true ;;
		esac
	done
fi
mkdir -p /run/sshd # sshd does not start without it

# Requirements that no package can provide.
unshare --mount --pid --fork true 2>/dev/null ||
	die "this machine does not let root create namespaces, which labs need (is it an unprivileged container?); next: use a physical or virtual machine, or a privileged container"
grep -qw overlay /proc/filesystems || modprobe -q overlay 2>/dev/null || die "the kernel has no overlay file system, which lab hosts need"
room() { # $1: folder, $2: GiB
	mkdir -p "$1"
	local free
	free=$(df -Pk "$1" | awk 'NR == 2 {print int($4 / 1048576)}')
	[ "$free" -ge "$2" ] || echo "setup: warning: $1 has $free GiB free; $2 are recommended for artifacts and labs" >&2
}
room "${XDG_CACHE_HOME:-$HOME/.cache}" 15
room /var/lib 5
memory=$(awk '/^MemAvailable/ {print int($2 / 1048576)}' /proc/meminfo)
[ "$memory" -ge 5 ] || echo "setup: warning: $memory GiB of memory are free; five lab hosts with a cluster take 3, building Kubernetes 4" >&2
echo "setup: this machine has all prerequisites${version:+ ($version)}"
