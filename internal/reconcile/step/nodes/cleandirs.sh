# The part of clean.sh that deletes directories, without following mounts or symbolic links.

# mounts DIR [/]: lists the mount points below DIR, deepest first; with /, DIR too. The kernel lists paths with symlinks resolved.
mounts() {
	awk -v d="$(readlink -m -- "$1")/" -v end="${2:-}" '{ gsub(/\\040/, " ", $5); if (index($5 end, d) == 1) print $5 }' \
		/proc/self/mountinfo | sort -r
}

# release DIR: unmounts everything below DIR. It skips a symlink, which may point to a shared directory.
release() {
	[ ! -L "$1" ] || return 0
	mounts "$1" | while IFS= read -r m; do umount -- "$m" 2>/dev/null || umount -l -- "$m" 2>/dev/null; done
}

# require_unmounted DIR [/]: exits if anything is mounted there, because that may be the user's data.
require_unmounted() {
	m=$(mounts "$@" | head -n 1)
	[ -z "$m" ] || die "$m is still mounted, so $1 was not emptied; unmount it, then run the same command again"
}

# empty DIR: deletes a directory, or only its content if it is a mount point.
empty() {
	[ -d "$1" ] || return 0
	[ ! -L "$1" ] || { echo "left $1: it is a symbolic link to $(readlink -m -- "$1"), which may hold other data"; return 0; }
	require_unmounted "$1"
	find "$1" -xdev -mindepth 1 -delete || die "$1 cannot be emptied"
	remove_if_empty "$1"
}

# remove_if_empty DIR: removes an empty directory, or resets its mode if it is a mount point.
remove_if_empty() { rmdir -- "$1" 2>/dev/null || [ -n "$(ls -A "$1" 2>/dev/null)" ] || chmod 755 "$1" 2>/dev/null; }

# prune DIR N: removes a directory and its parents, N levels in all, if they are empty.
prune() {
	p=$1 n=$2
	while [ $n -gt 0 ]; do
		rmdir -- "$p" 2>/dev/null
		p=${p%/*} n=$((n - 1))
	done
}

# empty_kubelet: deletes the kubelet's directory. It is often on the largest disk, so other directories in it may be local volumes.
empty_kubelet() {
	[ ! -L $AT_KUBELET ] || { empty $AT_KUBELET/pods; empty $AT_KUBELET/pki; empty $AT_KUBELET; return; }
	require_unmounted $AT_KUBELET
	for d in $AT_KUBELET/* $AT_KUBELET/.[!.]*; do
		case ${d##*/} in
		pods | plugins | plugins_registry | pod-resources | device-plugins | image_manager | pki) ;;
		*) [ -z "$(find "$d" -mindepth 1 -type f -print -quit 2>/dev/null)" ] || { echo "left $d, which may hold other data"; continue; } ;;
		esac
		rm -rf -- "$d" || die "$d cannot be removed"
	done
	remove_if_empty $AT_KUBELET
}

# remove_sandbox_leftovers DIR: removes the empty directories that systemd leaves in DIR if a unit with PrivateDevices= is stopped while it
# starts, as a removed etcd member can be. A unit that is starting now needs its own for only a moment.
remove_sandbox_leftovers() {
	set -- "$1"/namespace-dev-*
	[ -e "$1" ] || [ -L "$1" ] || return 0
	sleep 2
	find "$@" -maxdepth 1 -type d -user "$(id -u)" -empty -delete 2>/dev/null
}
