# Takes arguments of the form DIRECTORY NEW NAME ..., and copies each new binary over the one that the host has in that directory or on its
# PATH. The copies remain when the host is removed, and a package may overwrite them again. The original is backed up.
in=$1; shift
while [ $# -gt 0 ]; do
	if [ -s "$1" ] && p=$(PATH=$in:$PATH:$AT_COMMANDS:$AT_OPT_COMMANDS; command -v "$2") && ! cmp -s "$1" "$p"; then
		k=$AT_KEPT/programs$p
		if [ ! -e "$k" ]; then
			mkdir -p -m 700 $AT_KEPT; mkdir -p "${k%/*}"; cp -p "$p" "$k.new"; mv -f "$k.new" "$k"
			echo "$p $k"
		fi
		install -m 755 "$1" "$p.quorate"; sync "$p.quorate"; mv -f "$p.quorate" "$p"
		[ ! -e /sys/fs/selinux/enforce ] || restorecon "$p" || true
	fi
	shift 2
done
systemctl daemon-reload
