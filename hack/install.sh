#!/bin/sh
# Builds quorate for this machine, and its binaries for Linux hosts, and installs them below the directory $1. $2: the linker's flags.
set -eu
prefix=$1 ldflags=$2
case $prefix in \~/*) prefix=$HOME/${prefix#??} ;; esac # not every shell expands it in PREFIX=~/x

if ! command -v go >/dev/null; then
	echo "Go is not installed; next: install Go 1.27 or newer" >&2
	exit 1
fi
if ! mkdir -p "$prefix/bin" "$prefix/lib/quorate" || [ ! -w "$prefix/bin" ] || [ ! -w "$prefix/lib/quorate" ]; then
	echo "cannot write to $prefix; next: make install PREFIX=DIRECTORY" >&2
	exit 1
fi

# Nothing is installed until everything is built, because the binaries must be of the same version.
built=$(mktemp -d)
trap 'rm -rf "$built"' EXIT
export CGO_ENABLED=0 GOGC=400
echo "building quorate for this machine"
go build -ldflags "$ldflags" -o "$built/quorate" ./cmd/quorate
for arch in amd64 arm64; do
	echo "building the binaries for linux/$arch hosts"
	GOOS=linux GOARCH=$arch go build -ldflags "$ldflags" -o "$built/$arch/" ./cmd/quorate ./cmd/quorate-lb
done

for arch in amd64 arm64; do
	for name in quorate quorate-lb; do install -m 0755 "$built/$arch/$name" "$prefix/lib/quorate/$name-linux-$arch"; done
done
install -m 0755 "$built/quorate" "$prefix/bin/quorate"

echo "installed $prefix/bin/quorate"
found=$(command -v quorate || true)
[ "$found" = "$prefix/bin/quorate" ] || echo "next: put it first on your PATH: export PATH=\"$prefix/bin:\$PATH\""
