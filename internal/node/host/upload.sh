# Receives a large file. `upload_state` reports how much of it has arrived, and `receive` appends the rest.
set -u
umask 077

die() {
	echo "$1" >&2
	exit 1
}

# await_writer FILE: the decompressor of a broken connection may still write to the file, even after it is renamed. It holds a lock; unless
# it releases that soon, the file is unlinked and the upload starts over.
await_writer() {
	command -v flock >/dev/null && [ -f "$1" ] || return 0
	exec 8>>"$1" || exit 1
	flock -w 3 8 || rm -f -- "$1" || exit 1
}

# upload_state PATH SIZE SHA256 MODE OWNER: prints "done", or else the decompressor and the size and digest of any partial upload.
upload_state() {
	check_links "${1%/*}"
	remove_special "$1" "$1.partial"
	await_writer "$1.partial"
	if [ -f "$1" ] && [ "$(wc -c <"$1")" -eq "$2" ]; then
		sum=$(sha256sum <"$1") || exit 1
		if [ "${sum%% *}" = "$3" ]; then
			chown -- "$5" "$1" && chmod -- "$4" "$1" || exit 1
			rm -f -- "$1.partial"
			echo "done"
			return
		fi
	fi
	unpack=gzip
	! command -v zstd >/dev/null || unpack=zstd
	if [ -s "$1.partial" ]; then
		sum=$(sha256sum <"$1.partial") || exit 1
		echo $unpack "$(($(wc -c <"$1.partial")))" "${sum%% *}"
	else
		echo $unpack
	fi
}

# receive PATH RESTART(yes|no) SHA256 MODE OWNER DECOMPRESSOR: reads the rest of the file from stdin, compressed.
receive() {
	dir=${1%/*}
	check_links "$dir"
	remove_special "$1.partial"
	(umask 022 && mkdir -p -- "${dir:-/}") || exit 1
	[ "$2" = no ] || rm -f -- "$1.partial"
	exec 7>>"$1.partial" || exit 1
	! command -v flock >/dev/null || flock -n 7 || { echo "$1: another process is uploading it" >&2 && exit 1; }
	if ! output=$("$6" -dcq 2>&1 >&7); then
		# Free the space if the disk is full. After any other failure, the upload can be resumed.
		case $output in *"No space left"*) rm -f -- "$1.partial" ;; esac
		echo "$output" >&2
		exit 1
	fi
	sum=$(sha256sum <"$1.partial") || exit 1
	if [ "${sum%% *}" != "$3" ]; then
		rm -f -- "$1.partial"
		echo "$1: the received file has the wrong digest" >&2
		exit 65 # exitWrongDigest in upload.go
	fi
	chown -- "$5" "$1.partial" && chmod -- "$4" "$1.partial" || exit 1
	case $(sync --version 2>/dev/null) in *uutils*) only=-d ;; *) only= ;; esac # without -d, it waits for every file system
	sync $only -- "$1.partial" 2>/dev/null || sync
	mv -fT -- "$1.partial" "$1" || exit 1
}
