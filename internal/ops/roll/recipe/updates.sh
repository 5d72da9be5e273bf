# would_overwrite_containerd reports whether a package could replace one of the three binaries from the recipe containerd-2.
would_overwrite_containerd() {
	[ -e "${dir%/*}/containerd-2/go-back" ] || return 1
	has dpkg-divert || return 0
	diverted=$(dpkg-divert --list | grep -cE '^local diversion of [^ ]*/(containerd|containerd-shim-runc-v2|ctr) ') || true
	[ "$diverted" -lt 3 ]
}

# protected prints the packages that keep their versions, as patterns.
protected() {
	printf '%s\n' kubelet kubeadm kubectl 'kubernetes*' 'kube-*' cri-tools etcd 'etcd-*'
	if would_overwrite_containerd; then echo 'containerd*'; fi
	# dockershim and older releases of cri-dockerd ask for an API version that a current Docker rejects. An old Docker needs containerd 1.
	[ $runtime != docker ] || printf '%s\n' 'docker*' 'moby-*' 'containerd*'
}
only_protected() { grep -E "^($(protected | sed 's/\*/[^ ]*/' | paste -s -d '|')) " || true; }

installed() {
	if [ "$manager" = apt-get ]; then
		dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\n' | awk '$1 !~ /^.[nc]/ { print $2, $3 }'
	else
		rpm -qa --qf '%{NAME} %{VERSION}-%{RELEASE}\n'
	fi | sort
}

# stays_at_1 reports whether updates must not bring containerd 2. Only the recipe containerd-2 checks that a node can use it.
stays_at_1() { [ $runtime = containerd ] && installed | grep -qE '^containerd[^ ]* ([0-9]+:)?1\.'; }

# run_apt pins the protected packages for one command. Holds would outlast an interruption.
run_apt() {
	{
		installed | only_protected | awk '{ printf "Package: %s\nPin: version %s\nPin-Priority: 32000\n\n", $1, $2 }'
		! stays_at_1 || printf '%s\n' 'Package: containerd*' 'Pin: version /^([0-9]+:)?[2-9]\./' 'Pin-Priority: -1' ''
		cat /etc/apt/preferences 2>/dev/null || true
	} >"$work/preferences"
	apt-get -q -o "Dir::Etc::Preferences=$work/preferences" -o "Dir::State::Lists=$work/lists" -o Dir::Cache::pkgcache= \
		-o Dir::Cache::srcpkgcache= -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}
run_yum() { "$manager" "--exclude=$({ protected; ! stays_at_1 || echo 'containerd*-2.*.*-*'; } | paste -s -d ,)" "$@"; }

# count_updates sets $count. apt gets package lists of its own, so that a check leaves the host's as they are.
count_updates() {
	if [ "$manager" = apt-get ]; then
		mkdir -p "$work/lists/partial"
		# apt needs the previous Release files to notice that a suite such as stable has become another release.
		for file in /var/lib/apt/lists/*Release /var/lib/apt/lists/*Release.gpg; do
			if [ -f "$file" ]; then cp -p "$file" "$work/lists"; fi
		done
		allow=Acquire::AllowReleaseInfoChange # everything but another codename
		if ! run_apt -o $allow::Origin=true -o $allow::Label=true -o $allow::Suite=true update >"$work/out" 2>&1 ||
			grep -q '^W: Failed to fetch' "$work/out"; then
			die "apt-get update failed; repair or remove the repository, or review its change with \`apt update\`: $(grep '^[EW]:' "$work/out")"
		fi
		run_apt -s --with-new-pkgs upgrade >"$work/out" || unfinished || die "apt-get cannot upgrade this host; repair its packages first"
		count=$(grep -c '^Inst ' "$work/out") || true
	else
		status=0
		run_yum -q --setopt=metadata_expire=0 check-update >"$work/out" || status=$?
		case $status in 0) count=0 ;; 100) count=$(grep -cE '^[^ ]+\.' "$work/out") ;; *) die "$manager check-update failed" ;; esac
	fi
}

# new_kernels prints the file names of the kernels that were installed since the host booted.
new_kernels() {
	booted=$(sed -n 's/^btime //p' /proc/stat)
	find /boot/ -maxdepth 1 -name 'vmlinu*' -type f -newerct "@$booted" -printf '%f\n' 2>/dev/null || true
}

has_initramfs() { [ -s "/boot/initrd.img-$1" ] || [ -s "/boot/initramfs-$1.img" ]; }

# require_initramfs fails if a new kernel lacks one. rpm only warns if the scriptlet that builds it fails.
require_initramfs() {
	has_initramfs "$(uname -r)" || return 0 # the host needs none, or keeps it elsewhere
	for kernel in $(new_kernels | sed -n 's/^vmlinu.-//p'); do
		has_initramfs "$kernel" ||
			die "the kernel $kernel has no initramfs and may not boot; check the free space in /boot, and reinstall that kernel's package"
	done
}

needs_reboot() {
	[ ! -e /run/reboot-required ] || return 0
	# Debian and minimal installations do not create that file.
	[ -z "$(new_kernels)" ] || return 0
	has needs-restarting && needs-restarting -r 2>&1 | grep -q 'Reboot is required'
}

check() {
	for manager in apt-get dnf yum ''; do ! has "$manager" || break; done
	[ -n "$manager" ] || die "it has none of apt-get, dnf and yum"
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	chmod 755 "$work" # apt downloads as another user
	count_updates
	[ "$count" != 0 ] || unfinished || needs_reboot || nothing_to_do "it has no updates"
	echo "packages to update: $count"
}

change() {
	export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 UCF_FORCE_CONFFOLD=1
	[ -e "$dir/unfinished/listed" ] || { installed >"$dir/before"; sync; touch "$dir/unfinished/listed"; }
	pinned=$(installed | only_protected)
	if [ "$manager" = apt-get ]; then
		dpkg --force-confdef --force-confold --configure -a || true # after an interruption; apt-get repairs or reports the rest
		run_apt -y --no-remove --fix-broken install
		run_apt -y --with-new-pkgs upgrade
	else
		! has yum-complete-transaction || yum-complete-transaction -y
		run_yum -y upgrade
	fi
	[ "$pinned" = "$(installed | only_protected)" ] || die "$manager changed a package that it was told to keep; they were:" $pinned
	require_initramfs
	if needs_reboot || installed | comm -13 "$dir/before" - | grep -qE '^(libc6|glibc|systemd|dbus|libssl[^ ]*|openssl-libs) '; then
		want_reboot
	fi
}

verify() { :; } # the package manager has reported the result
