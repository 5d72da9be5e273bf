#!/usr/bin/env bash
# cloud-image.sh FILE MIRROR builds a Debian 12 disk like those that distributions publish: qcow2, with a partition table, GRUB and
# cloud-init, and with nothing from the lab's own images.
set -euo pipefail
file=$1 mirror=$2
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root
disk=$work/disk

packages=linux-image-cloud-amd64,initramfs-tools,grub-pc-bin,udev,systemd-sysv,dbus,openssh-server,sudo,ca-certificates,procps,zstd
packages+=,cloud-init,cloud-guest-utils,fdisk,e2fsprogs,netplan.io,systemd-resolved,curl,iproute2,nftables,iptables,kmod
eval "$(apt-config shell http_proxy Acquire::http::Proxy)"
export http_proxy
unshare --mount --pid --fork --mount-proc mmdebstrap --quiet --variant=minbase --include="$packages" bookworm "$root" "$mirror"

rm -f "$root"/etc/{hostname,resolv.conf,ssh/ssh_host_*}
ln -s /run/systemd/resolve/stub-resolv.conf "$root/etc/resolv.conf"
: >"$root/etc/machine-id"
echo 'LABEL=root / ext4 errors=remount-ro 0 1' >"$root/etc/fstab"
chroot "$root" systemctl --quiet enable systemd-networkd.service systemd-resolved.service
# The default list includes the metadata services of clouds.
echo 'datasource_list: [ NoCloud, None ]' >"$root/etc/cloud/cloud.cfg.d/90-datasource.cfg"

# The parameters after quiet are for an emulated machine: see internal/lab/kernel.go.
chroot "$root" sh -ec 'mkdir -p /boot/grub; cp -r /usr/lib/grub/i386-pc /boot/grub
printf "linux %s $0\ninitrd %s\nboot\n" /boot/vmlinuz-* /boot/initrd.img-* >/boot/grub/grub.cfg
grub-mkimage -O i386-pc -p "(hd0,msdos1)/boot/grub" -o /boot/grub/core.img biosdisk part_msdos ext2' \
	'root=LABEL=root ro console=ttyS0 quiet tsc=reliable mitigations=off init_on_alloc=0 preempt=none no_timer_check'

truncate -s 2049M "$disk"
echo 'start=2048, type=linux, bootable' | sfdisk --quiet "$disk"
mke2fs -q -t ext4 -L root -E offset=1048576 -d "$root" "$disk" 2048M
dd if="$root/boot/grub/i386-pc/boot.img" of="$disk" bs=440 count=1 conv=notrunc status=none
dd if="$root/boot/grub/core.img" of="$disk" bs=512 seek=1 conv=notrunc status=none
qemu-img convert -O qcow2 "$disk" "$file"
