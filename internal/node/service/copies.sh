# copies USER OWNER MODE FROM TO ...: creates the user, and gives it a copy of each root-owned file. A copy that is up to date is left
# alone; any other is replaced by a rename, so that readers never see a partial file. If $LATER is set, missing sources are skipped.
# Commands take all files at once where possible, because starting a process is slow on a busy host.
copies() {
	user=$1 owner=$2 mode=$3
	shift 3
	getent passwd "$user" >/dev/null ||
		useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin --comment quorate "$user"
	n=$#
	have=$(
		while [ $n -gt 0 ]; do
			[ $((n % 2)) = 0 ] || [ ! -f "$1" ] || set -- "$@" "$1"
			shift
			n=$((n - 1))
		done
		[ $# = 0 ] || stat -c '%U:%G %a %n' "$@" || : # a file may have been deleted meanwhile
	)
	umask 077
	set -C
	while [ $n -gt 0 ]; do
		from=$1 to=$2
		shift 2
		n=$((n - 2))
		if [ -n "${LATER-}" ] && [ ! -e "$from" ]; then continue; fi
		case "
$have
" in *"
$owner $mode $to
"*) ! cmp -s "$from" "$to" || continue ;; esac
		tmp=${to%/*}/.quorate-${to##*/}
		[ -d "${to%/*}" ] || (umask 022 && mkdir -p "${to%/*}")
		if [ -e "$tmp" ] || [ -L "$tmp" ]; then rm -f "$tmp"; fi
		cat "$from" >"$tmp"
		set -- "$@" "$tmp"
	done
	[ $# != 0 ] || return 0
	chown "$owner" "$@"
	chmod "$mode" "$@"
	for tmp; do
		mv -fT "$tmp" "${tmp%/*}/${tmp##*/.quorate-}"
	done
}
