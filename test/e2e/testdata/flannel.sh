#!/bin/bash
# Builds flannel from its Go modules, unless that has been done. Usage: flannel.sh DIRECTORY VERSION...
# For each version, DIRECTORY/VERSION gets the published manifest and the binaries of the two images.
set -euo pipefail
out=$1
shift
flannel=github.com/flannel-io/flannel tencent=github.com/tencentcloud/tencentcloud-sdk-go/tencentcloud
[ ! -e "$out/complete $*" ] || exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export GOFLAGS='-mod=mod -trimpath -buildvcs=false' GOWORK=off GOGC=400

# build FILE PACKAGE [LINKER FLAGS]: statically, and without the optimizations that take most of the time.
build() {
	nice -n 19 go build -tags netgo,osusergo -gcflags=all=-dwarf=false -gcflags='github.com/...=-dwarf=false -N -l' \
		-gcflags='k8s.io/...=-dwarf=false -N -l' -ldflags="-s -w -extldflags -static ${3:-}" -o "$1" "$2"
}

# flannel's CNI plugin, from the project that first hosted it. The newer library adds CNI specification 1.0.
mkdir "$work/plugin" "$work/daemon"
cd "$work/plugin"
go mod init plugin
go mod edit -require github.com/containernetworking/plugins@v0.9.1 -require github.com/containernetworking/cni@v1.3.0
CGO_ENABLED=0 build "$work/flannel" github.com/containernetworking/plugins/plugins/meta/flannel

# Not every module proxy has every version of this SDK. Only a backend that the test does not use calls it.
cd "$work/daemon"
go mod init daemon
go mod edit -replace $tencent/common=$tencent/common@v1.3.218 -replace $tencent/vpc=$tencent/vpc@v1.3.75
for version; do
	go mod edit -require "$flannel@$version"
	CGO_ENABLED=1 build "$out/$version/flanneld" $flannel "-X $flannel/pkg/version.Version=$version"
	source=$(go list -m -f '{{.Dir}}' $flannel)
	[ ! -d "$source/cmd/install_conf" ] || CGO_ENABLED=0 build "$out/$version/install-conf" $flannel/cmd/install_conf
	install -m 644 "$source/Documentation/kube-flannel.yml" "$out/$version"
	install "$work/flannel" "$out/$version"
done
touch "$out/complete $*"
