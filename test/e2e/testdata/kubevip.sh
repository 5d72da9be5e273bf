#!/bin/bash
# Builds kube-vip from its Go module, unless that has been done. Usage: kubevip.sh FILE VERSION
set -euo pipefail
[ ! -x "$1" ] || exit 0
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export GOFLAGS='-mod=mod -trimpath -buildvcs=false' GOWORK=off GOGC=400 CGO_ENABLED=0
go mod init build
go mod edit -require "github.com/kube-vip/kube-vip@$2"
# Optimizations would take most of the time.
go build -gcflags=all=-dwarf=false -gcflags='github.com/...=-dwarf=false -N -l' -gcflags='k8s.io/...=-dwarf=false -N -l' \
	-ldflags='-s -w' -o kube-vip github.com/kube-vip/kube-vip
install -D kube-vip "$1.new"
mv "$1.new" "$1"
