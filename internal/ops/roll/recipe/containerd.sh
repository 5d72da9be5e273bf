# removed matches the settings that containerd 2 rejects or ignores.
removed="(runtime_type|snapshotter) = .(io.containerd.runtime.v1.linux|io.containerd.runc.v1|aufs).|systemd_cgroup = true"
removed="$removed|registry\.configs\..*\.tls\]"

version_2() { grep -qsE '^[[:space:]]*version *= *2' "$config"; }

check() {
	[ $runtime != docker ] || die "its kubelet uses Docker; run the recipe docker-to-containerd first"
	[ $runtime = containerd ] || nothing_to_do "it has no kubelet that uses containerd"
	find_containerd
	! unfinished || return 0
	version=$(running $UNIT_CONTAINERD)
	[ -n "$version" ] || die "containerd is not running"
	older "$version" 2.0 || nothing_to_do "it already runs containerd $version"
	! older "$kubernetes" $CRI_V1 || die "containerd 2 needs a kubelet of $CRI_V1 or newer, and it has $kubernetes; upgrade Kubernetes first"
	! older "$(uname -r | number)" 4.0 || die "containerd 2 needs Linux 4 or newer, and it runs $(uname -r)"
	[ -w "${binary%/*}" ] || die "${binary%/*} is read-only"
	if systemctl is-active -q docker.service && older "$(running docker)" 27; then
		die "Docker $(running docker) predates containerd 2; upgrade it, or run \`systemctl disable --now docker.socket docker\` on the host"
	fi
	version_2 || ! grep -qsE '^[[:space:]]*(\[plugins\.|(dis|req)[a-z]*_plugins.*"|version)' "$config" ||
		die "$config has the format of version 1; rewrite it with version = 2 and the plugins' full names"
	settings=$(dump "$binary" "$config") || die "containerd cannot read $config"
	found=$(echo "$settings" | grep -oE "$removed" || true
		echo "$settings" | awk '/^ *\[/ { table = $1 } table ~ /(default|workload)_runtime\]/ && /runtime_type = "[^"]/ { print table }')
	[ -z "$found" ] || die "containerd 2 has removed these settings; replace them in $config (TLS settings belong in hosts.toml):" $found
	! echo "$settings" | grep -q '^ *config_path = ".*:' || die "containerd 2 may ignore mirrors if config_path in $config is a list"
	echo "it runs containerd $version"
}

# pin KEY VALUE: sets a key of the CRI plugin in the draft, so that a new default does not apply.
pin() {
	install -m 600 /dev/null "$draft.new" # it may hold credentials
	awk -v table='[plugins."io.containerd.grpc.v1.cri"]' -v key="$1" -v line="  $1 = \"$2\"" '
		/^[ \t]*\[/ { name = $1; gsub("\047", "\"", name); inside = name == table; if (inside) { print; print line; found = 1; next } }
		!(inside && $0 ~ "^[ \t]*" key " *=") { print }
		END { if (!found) print "\n" table "\n" line }' "$draft" >"$draft.new"
	mv "$draft.new" "$draft"
}

# essentials prints what must survive from a dump, in a form that both versions share.
essentials() {
	keys='root|sandbox|config_path|endpoint|username|password|auth|identitytoken|runtime_type|default_runtime_name|BinaryName|(bin|conf)_dir'
	tr "'" '"' | sed -E 's/^ *//; s/^sandbox_image /sandbox /; s/^bin_dirs = \[(.*)\]/bin_dir = \1/' |
		sed 's/^systemdcgroup /SystemdCgroup /I; s/^binaryname /BinaryName /I' | # runc's options ignore case
		grep -E "^($keys) = |^SystemdCgroup = true" | grep -vE '= (""|\[\])?$' | sort -u
}

# containerd 2 converts an older configuration whenever it starts, so the file stays valid for both versions.
keep_configuration() {
	new=$dir/new/containerd draft=$config.draft # beside it, because imports may be relative
	old=$(dump "$binary" "$config")
	(umask 077 && { version_2 || echo 'version = 2'; [ ! -e "$config" ] || cat "$config"; } >"$draft")
	pause=$(echo "$old" | setting sandbox_image)
	[ "$(dump "$new" "$draft" | setting sandbox)" = "$pause" ] || pin sandbox_image "$pause"
	dump "$new" "$draft" | essentials >"$dir/unfinished/new"
	lost=$(echo "$old" | essentials | comm -23 - "$dir/unfinished/new" | cut -d ' ' -f 1)
	if [ -n "$lost" ]; then
		rm -rf "$draft" "$dir/unfinished"
		die "nothing was changed, because containerd 2 would lose these settings of $config:" $lost
	fi
	cmp -s "$draft" "$config" || put "$config" <"$draft"
	rm "$draft"
}

install_binary() {
	to=${binary%/*}/$1
	# An update of the package leaves a newer binary than the backup beside a diverted one. It is preferred as long as it is 1.x.
	if has dpkg-divert; then
		to_go_back "if [ -e $to.distrib ] && $binary.distrib --version | grep -qE ' v?1[.]'; then mv -f $to.distrib $to; fi"
	fi
	back_up "$to"
	if has dpkg-divert && dpkg-query -S "$to" >/dev/null 2>&1; then # an update of the package must not overwrite it
		no_rename=$(dpkg-divert --help | grep -o -m 1 -e --no-rename) || true
		to_go_back "dpkg-divert --local $no_rename --remove $to"
		dpkg-divert --local $no_rename --add "$to"
	fi
	install -m 755 "$dir/new/$1" "$to.new"
	sync
	mv "$to.new" "$to"
	! has restorecon || restorecon "$to"
}

change() {
	version=$("$dir/new/containerd" --version | number)
	if older "$version" 2.0; then
		[ -e "$dir/go-back" ] || rm -rf "$dir/unfinished"
		die "$dir/new has no containerd 2 that runs on this host; check spec.artifacts.versions.containerd"
	fi
	! older "$("$binary" --version | number)" 2.0 || keep_configuration
	# containerd 1 cannot use the new shim, so nothing may start a pod in between.
	trap 'systemctl start $UNIT_KUBELET.service' EXIT
	systemctl stop $UNIT_KUBELET.service
	for name in containerd containerd-shim-runc-v2 ctr; do install_binary $name; done
	if ! restart_containerd; then
		sh "$dir/go-back"
		systemctl restart $UNIT_CONTAINERD.service
		die "containerd $version did not serve CRI with $config, so the previous version was restored"
	fi
	want_reboot # the remaining pods still have the old shim
	echo "it runs containerd $version"
}

verify() {
	find_containerd
	! older "$(running $UNIT_CONTAINERD)" 2.0 && serves_cri || die "no containerd 2 serves CRI on it"
}
