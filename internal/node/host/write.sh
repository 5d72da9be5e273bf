# Functions that replace files atomically. writeCalls in write.go calls them in this order: lock, read_existing, stage, verify_staged,
# back_up, flush, place, sync_dirs. No target changes before the first `place`. Starting a process is slow on a busy host, so they prefer
# builtins, and pass all files to one command.
#
# A file is staged next to its target, as .quorate-NAME, so that it is on the same mount and gets the right security label. The kubelet
# ignores manifests whose names start with a dot, as do the readers of the conf.d and unit directories that quorate writes to.
set -u
umask 077
K= placed=0 sums= modes= only=
NL='
'

die() {
	[ -z "${1-}" ] || echo "$1" >&2
	exit 1
}

# tmp_of PATH: sets $dir to its directory, and $tmp to its staging path.
tmp_of() {
	dir=${1%/*}
	tmp=$dir/.quorate-${1##*/}
	dir=${dir:-/}
}

# finish: the exit trap. Removes the staged files, and also the backups if nothing was replaced.
finish() {
	all rm_tmp
	[ -z "$K" ] || [ $placed -gt 0 ] || rm -rf -- "$K"
}

rm_tmp() {
	for f; do
		tmp_of "$f"
		remove "$tmp"
	done
}

remove() {
	if [ -e "$1" ] || [ -L "$1" ]; then rm -f -- "$1"; fi
}

# make_dir PATH: creates a directory and its parents.
make_dir() {
	[ -d "$1" ] || mkdir -p -- "$1" || die "$1: cannot create the directory"
}

# lock DIR: allows one writer at a time on the host, if flock is installed.
lock() {
	command -v flock >/dev/null || return 0
	check_links "$1"
	remove_special "$1/write.lock"
	make_dir "$1"
	exec 9>"$1/write.lock" || die "$1: cannot be written"
	flock -w 30 9 || die "another operator has been writing files for 30 s: see who holds $1/write.lock"
}

# read_existing PATH...: sets $sums and $modes to the output of sha256sum and stat for those that are regular files.
read_existing() {
	n=$#
	while [ $n -gt 0 ]; do
		[ ! -f "$1" ] || [ -L "$1" ] || set -- "$@" "$1"
		shift
		n=$((n - 1))
	done
	[ $# -eq 0 ] && return
	sums=$(sha256sum -- "$@") || die "the old files cannot be read"
	modes=$(stat -c '0%a %U:%G %n' -- "$@")
}

# has_line TEXT LINE
has_line() {
	case $NL$1$NL in *"$NL$2$NL"*) ;; *) return 1 ;; esac
}

# stage MODE OWNER PARENT_UMASK SIZE SHA256 PATH: reads the content from stdin, and stages it unless the target already has it.
stage() {
	tmp_of "$6"
	check_links "$dir"
	remove "$tmp"
	if [ ! -L "$6" ] && [ -e "$6" ]; then # a symlink is replaced, whatever it points to
		[ ! -d "$6" ] || die "$6: is a directory"
		[ -f "$6" ] || die "$6: is not a regular file; check what it is for, and remove it"
		if has_line "$sums" "$5  $6"; then
			head -c "$4" >/dev/null
			return
		fi
	fi
	[ -d "$dir" ] || (umask "$3" && make_dir "$dir") || exit 1
	[ "$1" != 0644 ] || umask 022
	set -C
	head -c "$4" >"$tmp" || die "$6: new content cannot be written"
	set +C
	umask 077
	# Skip chown if the file has the same owner and group as /, which belongs to root.
	{ [ "$2" = root:root ] && [ -O / ] && [ -G / ] && [ -O "$tmp" ] && [ -G "$tmp" ]; } || chown -- "$2" "$tmp" || die "$6: owner $2 cannot be set"
	case $1 in 0600 | 0644) ;; *) chmod -- "$1" "$tmp" ;; esac || die "$6: mode $1 cannot be set"
}

# verify_staged SHA256 PATH ...: checks the digests of the staged files.
verify_staged() {
	n=$(($# / 2)) want=
	while [ $n -gt 0 ]; do
		tmp_of "$2"
		if [ -e "$tmp" ]; then
			want="$want$1 "
			set -- "$@" "$tmp"
		fi
		shift 2
		n=$((n - 1))
	done
	[ $# -eq 0 ] && return
	sums=$(sha256sum -- "$@") || die "the received files cannot be read"
	for f; do
		sum=${sums%%"$NL"*} sums=${sums#*"$NL"} one=${want%% *} want=${want#* }
		sum=${sum#\\} # sha256sum starts the line with a backslash if it has escaped the name
		[ "${sum%% *}" = "$one" ] || die "${f%/*}/${f##*/.quorate-}: the received content differs from what was sent"
	done
}

# back_up ROOT PATH: backs up a file that is about to be replaced. Prints the backup's path, or an empty line.
back_up() {
	tmp_of "$2"
	if [ ! -e "$tmp" ] || [ ! -f "$2" ]; then # a symlink to a device has no content to back up
		echo
		return
	fi
	[ -n "$K" ] || { check_links "$1" && make_backup_dir "$1"; }
	make_dir "$K${2%/*}"
	cp -p -- "$2" "$K$2" || die "$2: the old file cannot be backed up in $K"
	echo "$K$2"
}

# make_backup_dir ROOT: creates a directory named after the current time, and sets $K to it.
make_backup_dir() {
	(umask 022 && make_dir "${1%/*}") || exit 1 # services need access to their binaries below it
	make_dir "$1"
	at=$1/$(date -u +%Y%m%dT%H%M%SZ) n=1 K=$1/none
	new=$at
	while ! mkdir -- "$new" 2>/dev/null; do
		[ -e "$new" ] || die "$new: cannot create the directory"
		n=$((n + 1)) new=$at-$n
	done
	K=$new
}

# flush PATH...: syncs the staged files and the backups to disk.
flush() {
	n=$#
	while [ $n -gt 0 ]; do
		tmp_of "$1"
		[ ! -e "$tmp" ] || set -- "$@" "$tmp"
		if [ -n "$K" ] && [ -e "$K$1" ]; then set -- "$@" "$K$1"; fi
		shift
		n=$((n - 1))
	done
	[ $# -gt 0 ] || return 0
	case $(sync --version 2>/dev/null) in *uutils*) only=-d ;; esac # without -d, it waits for every file system
	sync $only -- "$@" 2>/dev/null || sync
}

# place MODE OWNER PATH: renames the staged file over its target, or else corrects the target's owner and mode.
place() {
	tmp_of "$3"
	if [ ! -e "$tmp" ]; then
		# Only if they differ, because a new ctime suggests that running services have not read the file.
		has_line "$modes" "$1 $2 $3" || { chown -- "$2" "$3" && chmod -- "$1" "$3"; } || die "$3: owner $2, mode $1 cannot be set"
	elif mv -fT -- "$tmp" "$3"; then
		placed=$((placed + 1))
	else
		die "$3: cannot be replaced ($placed earlier files were; backups: ${K:-none, they were new})"
	fi
}

# sync_dirs PATH...: syncs the renames to disk.
sync_dirs() {
	n=$#
	while [ $n -gt 0 ]; do
		tmp_of "$1"
		set -- "$@" "$dir"
		shift
		n=$((n - 1))
	done
	[ $placed -eq 0 ] || sync $only -- "$@" 2>/dev/null || sync
}
