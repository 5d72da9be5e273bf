wanted=systemd.unified_cgroup_hierarchy=1
parameters='systemd\.(unified_cgroup_hierarchy|legacy_systemd_cgroup_controller)(=[[:alnum:]]*)?'

unified() { [ "$(stat -f -c %T /sys/fs/cgroup)" = cgroup2fs ]; }

check_runtime() {
	case $runtime in
	containerd)
		find_containerd
		! older "$("$binary" --version | number)" 1.4 || die "cgroup v2 needs containerd 1.4 or newer"
		dump "$binary" "$config" | grep -qi 'SystemdCgroup = true' ||
			die "cgroup v2 needs the systemd cgroup driver; drain the node, set SystemdCgroup = true in $config and cgroupDriver: systemd in the kubelet's configuration file, and reboot"
		;;
	docker)
		! older "$(docker info --format '{{.ServerVersion}}')" 20.10 || die "cgroup v2 needs Docker 20.10 or newer"
		[ "$(docker info --format '{{.CgroupDriver}}')" = systemd ] || die "cgroup v2 needs the systemd cgroup driver, which Docker does not use"
		;;
	esac
	! kubelet_setting 'cgroup(-d|D)river[^a-z]+cgroupfs' >/dev/null ||
		die "cgroup v2 needs the systemd cgroup driver, and the kubelet uses cgroupfs"
}

check() {
	! unified || nothing_to_do "it already uses cgroup v2"
	[ $runtime != none ] || nothing_to_do "it has no kubelet"
	! systemd-detect-virt -qc || die "it is a container, and has the cgroup version of the machine that runs it"
	! older "$kubernetes" $STABLE_CGROUP_V2 || die "cgroup v2 is stable from Kubernetes $STABLE_CGROUP_V2, and its kubelet is $kubernetes"
	case $(uname -r) in
	*.el8*) ;; # it has the backports
	*)
		! older "$(uname -r | number)" 5.8 || die "Kubernetes needs Linux 5.8 or newer for cgroup v2, and it runs $(uname -r)"
		[ "$(systemctl --version | awk '{ print $2 + 0; exit }')" -ge 244 ] || die "Kubernetes needs systemd 244 or newer for cgroup v2"
		;;
	esac
	check_runtime
	grep -q BOOT_IMAGE= /proc/cmdline || die "GRUB did not boot it; add $wanted to the kernel's parameters where they are set"
	! has grubby || return 0
	for grub in grub grub2; do
		if has $grub-mkconfig && [ -f /boot/$grub/grub.cfg ] && [ -f /etc/default/grub ]; then return; fi
	done
	die "it has neither grubby nor a configuration that grub-mkconfig generates; add $wanted to the kernel's parameters manually"
}

change() {
	if has grubby; then
		previous=$(grep -oE "$parameters" /proc/cmdline | paste -s -d ' ')
		[ -z "$previous" ] || to_go_back "grubby --update-kernel=ALL --args='$previous'"
		to_go_back "grubby --update-kernel=ALL --remove-args=$wanted"
		grubby --update-kernel=ALL --remove-args="${wanted%=*} systemd.legacy_systemd_cgroup_controller"
		grubby --update-kernel=ALL --args=$wanted
		entries=$(grubby --info=DEFAULT)
	else
		to_go_back "$grub-mkconfig -o /boot/$grub/grub.cfg"
		# A later file may replace the parameters of an earlier one, as in cloud images.
		for file in /etc/default/grub /etc/default/grub.d/*.cfg; do
			[ -f "$file" ] || continue
			edit "$file" "/# for cgroup v2\$/d; /^ *#/!s/ ?$parameters//g"
			last=$file
		done
		printf '%s\nGRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX %s" # for cgroup v2\n' "$(cat "$last")" $wanted | put "$last"
		"$grub-mkconfig" -o "/boot/$grub/grub.cfg"
		entries=$(cat "/boot/$grub/grub.cfg")
	fi
	case $entries in *"$wanted"*) ;; *) die "the boot entries did not get $wanted" ;; esac
	want_reboot
}

verify() {
	unified || die "it still uses cgroup v1, and must boot with $wanted; it has booted with: $(cat /proc/cmdline)"
}
