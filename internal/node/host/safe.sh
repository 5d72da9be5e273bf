# Functions for writing to paths where another user may have placed a symlink, a pipe or a device. They need `die MESSAGE`.

# check_links PATH...: exits if any component of a path is a symlink owned by another user. Root's symlinks are allowed, because an
# administrator may have moved a directory to another disk.
check_links() {
	for w; do
		while [ -n "$w" ] && [ "$w" != / ]; do
			if [ -L "$w" ]; then
				case $(stat -c %u -- "$w") in
				0 | "$(id -u)") ;;
				*) die "$w is a symbolic link owned by a user other than root, so nothing is written through it: remove it, or make root its owner (chown -h root)" ;;
				esac
			fi
			case $w in */*) w=${w%/*} ;; *) w= ;; esac
		done
	done
}

# remove_special FILE...: removes those that are symlinks, pipes, sockets or devices. The target of a symlink is left alone.
remove_special() {
	for w; do
		if [ -L "$w" ] || { [ -e "$w" ] && [ ! -f "$w" ] && [ ! -d "$w" ]; }; then rm -f -- "$w" || die "$w: cannot be removed"; fi
	done
}
