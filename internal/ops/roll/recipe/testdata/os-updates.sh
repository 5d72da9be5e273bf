# shellcheck shell=sh
write proc/stat 'btime 1'
write packages 'kubelet 1.25.3' 'containerd.io 1.7' 'systemd 1'
checks 1; has out 'none of'

program bin/rpm 'cat packages'
program bin/dnf 'case $* in
*check-update) grep -q "systemd 2" packages || { echo systemd.x86_64 2; exit 100; } ;;
*) sed -i "s/systemd 1/systemd 2/" packages ;;
esac'
checks 0
exits 137 CUT='-y upgrade'
exits 0
has log 'dnf --exclude=kubelet,kubeadm,kubectl,kubernetes*,kube-*,cri-tools,etcd,etcd-*,containerd*-2.*.*-* -y upgrade'
has var/lib/quorate/recipes/os-updates/before 'systemd 1'
rm run/reboot-required
checks 100

program bin/dpkg
program bin/dpkg-query 'sed "s/^/ii  /" packages'
program bin/apt-get 'cp "${3#*=}" pins; echo "${SAYS:-Inst vim}"; case $* in *-y*) sed -i "${ALSO:-}" packages ;; esac'
checks 1 SAYS='W: Failed to fetch x'
exits 0
has pins 'Pin: version 1.25.3'
lacks pins containerd.io
has pins 'Package: containerd*'
[ ! -e run/reboot-required ] || fail "it asks for a needless reboot"
write boot/vmlinuz-new kernel
sed -i 's/containerd.io 1.7/containerd.io 2.1/' packages
exits 0
lacks pins containerd
rm run/reboot-required
exits 1 ALSO=s/1.25.3/1.26.0/; has out 'told to keep'
write proc/1/cmdline kubelet --container-runtime-endpoint=unix:///var/run/cri-dockerd.sock
checks 0; has pins containerd.io

# After containerd-2, its package is updated only if all three binaries are diverted.
write proc/1/cmdline kubelet
write var/lib/quorate/recipes/containerd-2/go-back
checks 0; has pins containerd.io
program bin/dpkg-divert 'for f in ${DIVERTED:-}; do echo "local diversion of /usr/bin/$f to /usr/bin/$f.distrib"; done'
checks 0 DIVERTED='containerd ctr'; has pins containerd.io
checks 0 DIVERTED='containerd containerd-shim-runc-v2 ctr'; lacks pins containerd.io

# A new kernel needs an initramfs if the running one has one.
for image in initrd.img-VERSION initramfs-VERSION.img; do
	rm -f boot/init* run/reboot-required
	write "boot/$(echo $image | sed s/VERSION/old/)" image
	exits 1 KERNEL=old; has out 'the kernel new has no initramfs'
	[ ! -e run/reboot-required ] || fail "it asks to boot that kernel"
	write "boot/$(echo $image | sed s/VERSION/new/)" image
	exits 0 KERNEL=old
done

# The real apt-get, confined to this root, refuses a suite that has become the next release.
command -v apt-get >/dev/null || exit 0
mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d var/lib/apt/lists/partial var/cache/apt/archives/partial
write apt.conf "Dir \"${ROOT:?}\";" "Dir::State::status \"$ROOT/status\";" 'APT::Sandbox::User "root";'
write status 'Package: base' 'Status: install ok installed' 'Version: 1' 'Architecture: all'
write etc/apt/sources.list "deb [trusted=yes] copy:$ROOT/repo ./"
program bin/apt-get "PATH='$PATH' APT_CONFIG=$ROOT/apt.conf exec apt-get \"\$@\""
# publish CODENAME VERSION DATE
publish() {
	write repo/Packages 'Package: base' "Version: $2" 'Architecture: all' 'Filename: base.deb' 'Size: 1'
	write repo/Release 'Suite: stable' "Codename: $1" "Date: $(date -Ru -d "$3")" SHA256: \
		" $(sha256sum <repo/Packages | cut -c -64) $(wc -c <repo/Packages) Packages"
}
publish old 2 2023-01-01
bin/apt-get -qq update
checks 0; has out 'packages to update: 1'
publish new 3 2025-01-01
checks 1; has out Codename
