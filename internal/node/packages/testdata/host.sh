# shellcheck shell=sh
# host.sh DIRECTORY apt|dnf: makes a package database in the directory, with a held kubelet 1.33.4 and a repository for each of two minor
# versions. The wrappers in DIRECTORY/tools confine the package manager to the directory.
set -eu
cd "$1"
d=$PWD
mkdir -p tools etc/apt/sources.list.d etc/apt/apt.conf.d etc/apt/preferences.d etc/yum.repos.d var/lib/apt/lists/partial \
	var/cache/apt/archives/partial var/log/apt var/lib/dpkg
wrap() {
	printf '#!/bin/sh\nAPT_CONFIG=%s DPKG_ADMINDIR=%s exec %s "$@"\n' "$d/apt.conf" "$d/var/lib/dpkg" "$2" >"tools/$1"
	chmod +x "tools/$1"
}
: >var/lib/dpkg/status
echo "Dir \"$d\"; Dir::State::status \"$d/var/lib/dpkg/status\"; Dir::Bin::dpkg \"$d/tools/dpkg\"; APT::Sandbox::User root;" >apt.conf
for tool in apt-get apt-mark dpkg-query dpkg-divert; do wrap $tool /usr/bin/$tool; done
wrap dpkg "/usr/bin/dpkg --force-not-root,bad-path,unsafe-io --log=/dev/null"
wrap systemctl true
wrap dnf false
wrap rpm false
for version in 1.33.4 1.34.3; do
	repository=$d/core:/stable:/v${version%.*}/$2 root=$d/build/$version
	mkdir -p "$repository" "$root$d/bin" "$root$d/systemd"
	printf '#!/bin/sh\necho Kubernetes v%s\n' $version >"$root$d/bin/kubelet"
	chmod +x "$root$d/bin/kubelet"
	cp "$root$d/bin/kubelet" kubelet-v$version
	echo "# $version" >"$root$d/systemd/kubelet.service"
	if [ "$2" = apt ]; then
		mkdir -m 755 "$root/DEBIAN"
		printf 'Package: kubelet\nVersion: %s-1.1\nArchitecture: all\nMaintainer: test\nDescription: test\n' $version >"$root/DEBIAN/control"
		dpkg-deb -Znone --build "$root" "$repository/k.deb"
		printf 'Filename: ./k.deb\nSize: %s\nSHA256: %s\n' "$(wc -c <"$repository/k.deb")" "$(sha256sum <"$repository/k.deb" | cut -c 1-64)" |
			cat "$root/DEBIAN/control" - >"$repository/Packages"
	else
		printf '%s\n' "Name: kubelet" "Version: $version" "Release: 150500.1.1" "Summary: test" "License: none" "AutoReq: no" %description \
			%files "$d/bin/kubelet" "$d/systemd/kubelet.service" >k.spec
		rpmbuild -bb -D "_topdir $d/build" -D "_dbpath $d/build/db" -D "_rpmdir $repository" --buildroot "$root" k.spec
		createrepo_c "$repository"
	fi
done
if [ "$2" = apt ]; then
	echo "deb [trusted=yes] file:$d/core:/stable:/v1.33/apt/ /" >etc/apt/sources.list.d/kubernetes.list
	tools/apt-get update
	tools/apt-get install -y kubelet
	tools/apt-mark hold kubelet
else
	printf '[kubernetes]\nname=k\nbaseurl=file://%s/core:/stable:/v1.33/dnf/\ngpgcheck=0\nexclude=kubelet\n' "$d" >etc/yum.repos.d/kubernetes.repo
	wrap rpm "/usr/bin/rpm --root $d/root"
	wrap dnf "/usr/bin/dnf --installroot $d/root --releasever 9 --setopt=reposdir=$d/etc/yum.repos.d"
	tools/dnf install -y --disableexcludes=all kubelet
	ln -s "$d/root$d/bin" "$d/root$d/systemd" .
fi
