#!/bin/bash
# Packs Debian's PostgreSQL and Patroni into an image archive, unless that has been done. Usage: patroni.sh ARCHIVE MIRROR
set -euo pipefail
archive=$1 mirror=$2
[ ! -e "$archive" ] || exit 0

umask 022
mkdir -p "${archive%/*}"
work=$(mktemp -d "$archive.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
cd "$work"

# The package depends on a client for some store, although Patroni needs none for Kubernetes. pysyncobj is a small one.
unshare --mount mmdebstrap --quiet --variant=extract --include=dash,postgresql-15,python3-pysyncobj,patroni bookworm root "$mirror"
rm -rf root/dev/* root/var/{cache,lib/apt} root/etc/apt root/usr/share/{doc,i18n,locale,man,perl*} \
	root/usr/lib/*/{gconv,perl*,libperl*,libLLVM*,libz3*} root/usr/lib/postgresql/15/lib/{bitcode,llvmjit*} root/usr/bin/perl*

install -d -m 1777 root/tmp root/var/run/postgresql
echo 'postgres:x:999:999::/tmp:/bin/sh' >root/etc/passwd
echo 'postgres:x:999:' >root/etc/group

# This leaves the compiled modules behind, which shortens every start.
env -i "$(command -v chroot)" root /usr/bin/python3 -c \
	'import patroni.__main__, patroni.api, patroni.config, patroni.dcs.kubernetes, patroni.ha, patroni.validator'

tar -cf layer.tar --numeric-owner -C root .
jq -n --arg arch "$(dpkg --print-architecture)" --arg layer "sha256:$(sha256sum layer.tar | cut -c 1-64)" '{
	os: "linux", architecture: $arch, rootfs: {type: "layers", diff_ids: [$layer]},
	config: {User: "999:999", Env: ["PATH=/usr/lib/postgresql/15/bin:/usr/bin:/bin"]}}' >config.json
jq -n '[{Config: "config.json", RepoTags: ["localhost/quorate-patroni:1"], Layers: ["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
mv image.tar "$archive"
