# Read-only. Compares the packages kubelet, kubeadm and kubectl with the version of Kubernetes in $1. It sets:
#   other         the packages that have another version
#   stale         those of them whose binary has that version, so that installing it changes the version of no binary
#   held, edited  which of those are held, and their unit files that were edited or deleted
#   repositories  the files that name the repository of another minor version, if none names that of this one
export LC_ALL=C PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"
version=${1#v} manager= other= stale= held= edited= repositories= minors=
minor=${version%.*}

# query NAME: sets $selection, $is, $files and $verify for an installed package.
query() {
	if state=$(dpkg-query -W -f '${db:Status-Abbrev} ${Version}' "$1") && case $state in ?[nc]*) false ;; esac; then
		manager=apt-get selection=${state%% *} is=${state##* } files=$(dpkg-query -L "$1") verify="dpkg --verify"
	elif command -v dnf >/dev/null && is=$(timeout 10 rpm -q --qf '%{VERSION}' "$1"); then
		manager=dnf selection= files=$(rpm -ql "$1") verify="rpm -V --nodeps --noscripts"
		! grep -qsE "^([0-9]+:)?$1-[0-9]" /etc/dnf/plugins/versionlock.list || selection=hold
	else
		return 1
	fi
} 2>/dev/null

for name in kubelet kubeadm kubectl; do
	query $name || continue
	case $is in "$version" | "$version"[-+]*) continue ;; 1.*) ;; *) continue ;; esac # Google Cloud's kubectl has versions of its own
	binary=$(echo "$files" | grep -m 1 "^/.*bin/$name\$") || continue
	[ $manager = dnf ] || [ "$(dpkg-divert --truename "$binary")" = "$binary" ] || continue
	other="$other $name"
	case $name in kubelet) ask=--version ;; kubeadm) ask="version -o short" ;; *) ask="version --client" ;; esac
	[ "$(timeout 8 "$binary" $ask 2>/dev/null </dev/null | grep -oE 'v[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)" = "v$version" ] || continue
	stale="$stale $name"
	case $selection in h*) held="$held $name" ;; esac
	edited=$edited$($verify $name | awk '/^(..5|missing)/ && $NF ~ /\/systemd\/.*\.(service|conf)$/ { printf " %s", $NF }')
done

# pkgs.k8s.io has a repository for each minor version, below core:/stable:/. Some mirrors omit the colons.
path='core:?/stable:?/v'
# find_keyring FILE...: sets $url and $keyring, if the repository has a keyring of its own.
url= keyring=
find_keyring() {
	file=$(grep -lsE "^[^#]*$path$newest/" "$@" | head -n 1)
	[ -n "$file" ] || return 0
	line=$(grep -E "^[^#]*$path$newest/" "$file" | head -n 1)
	url=$(echo "$line" | grep -oE "https?://[A-Za-z0-9./:_-]*$path")$minor/deb
	case $file in
	*.sources) keyring=$(awk -v RS= -v path="$path" '$0 ~ path' "$file" | sed -nE 's,^Signed-By: *(/[A-Za-z0-9./_-]+) *$,\1,Ip' | head -n 1) ;;
	*) keyring=$(echo "$line" | sed -nE 's,.*signed-by=(/[A-Za-z0-9./_-]+)[] ].*,\1,p') ;;
	esac
}
if [ -n "$stale" ]; then
	set -- /etc/apt/sources.list /etc/apt/sources.list.d/*.list /etc/apt/sources.list.d/*.sources
	[ $manager = apt-get ] || set -- /etc/yum.repos.d/*.repo
	minors=$(sed -nE "s,^[^#]*$path(1\.[0-9]+)/.*,\1,p" "$@" 2>/dev/null | sort -V)
	newest=$(echo "$minors" | tail -n 1)
	[ $manager = dnf ] || find_keyring "$@"
	echo "$minors" | grep -qxF "$minor" || repositories=$(grep -lsE "^[^#]*$path$newest/" "$@")
fi

# These functions print commands, one on each line. Any arguments are options for the package manager.
switch_commands() {
	echo "$repositories" | sed "/^\$/d; s/'/'\\\\''/g" | while read -r file; do
		printf '%s\n' "sed -Ei --follow-symlinks 's,($path)$newest/,\\1$minor/,' '$file'"
	done
	[ $manager = dnf ] || echo apt-get "$@" update
}
install_command() {
	if [ $manager = dnf ]; then
		echo dnf "$@" "install -y --disableexcludes=all${held:+ --disableplugin=versionlock} --refresh$(printf " %s-$version" $stale)"
	else
		echo apt-get "$@" install -y --no-remove --allow-downgrades --allow-change-held-packages -o Dpkg::Options::=--force-confold \
			"$(printf "'%s=$version-*'\n" $stale | paste -s -d ' ')"
	fi
}
# apt-get releases the hold of a package that it installs, and dnf's lock names a version.
hold_commands() {
	case ${held:+$manager} in
	apt-get) echo "apt-mark hold$held" ;;
	dnf) echo "dnf versionlock delete$held"; echo "dnf versionlock add$held" ;;
	esac
}

frame other; echo $other
frame stale; echo $stale
frame minors; echo $minors
frame key
case $url:$keyring in
http*:*.asc) echo "download $url/Release.key to $keyring" ;;
http*:*.gpg) echo "download $url/Release.key, and run \`gpg --dearmor --yes -o $keyring Release.key\`" ;;
esac
frame commands
if [ -n "$stale" ]; then
	switch_commands
	for file in $edited; do [ ! -e "$file" ] || echo "cp -pb $file $file.edited"; done
	install_command
	hold_commands
	for file in $edited; do if [ -e "$file" ]; then echo "mv $file.edited $file"; else echo "rm -f $file"; fi; done
	echo systemctl daemon-reload
fi
