# shellcheck shell=sh
v1=systemd.unified_cgroup_hierarchy=0 v2=systemd.unified_cgroup_hierarchy=1
program bin/stat 'echo "${HIERARCHY:-tmpfs}"'
program bin/grub-mkconfig '. etc/default/grub; . etc/default/grub.d/50-cloud.cfg; echo $GRUB_CMDLINE_LINUX $GRUB_CMDLINE_LINUX_DEFAULT >"$2"'
write etc/default/grub "GRUB_CMDLINE_LINUX_DEFAULT=\"quiet $v1\""
write etc/default/grub.d/50-cloud.cfg 'GRUB_CMDLINE_LINUX="console=ttyS0"'
write boot/grub/grub.cfg "console=ttyS0 quiet $v1"
write proc/cmdline $v1
write etc/containerd/config.toml ''
checks 1; has out 'SystemdCgroup = true'
write etc/containerd/config.toml 'SystemdCgroup = true'
checks 1; has out 'GRUB did not boot it'
write proc/cmdline "BOOT_IMAGE=/vmlinuz $v1"
checks 1 KERNEL=5.4.0; has out 'Linux 5.8'
checks 0 KERNEL=4.18.0-553.el8_10.x86_64
checks 100 HIERARCHY=cgroup2fs
remember
exits 137 CUT=grub-mkconfig
exits 0
has boot/grub/grub.cfg "console=ttyS0 $v2 quiet"
lacks boot/grub/grub.cfg $v1
rm run/reboot-required
exits 1 QUORATE_CHECK=result
exits 0 QUORATE_CHECK=result HIERARCHY=cgroup2fs
goes_back

write boot/entry $v1
program bin/grubby 'case ${2:-} in --args=*) echo "${2#*=}" >>boot/entry ;; --remove*) : >boot/entry ;; *) cat boot/entry ;; esac'
remember
exits 137 CUT=--args
exits 0
has boot/entry $v2
goes_back
