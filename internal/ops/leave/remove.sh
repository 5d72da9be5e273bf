# Removes what survey.sh lists. The marker file goes last, so that adopt refuses the host until then. Needs timer.sh.
# $1: the hosts file.
set -e
hosts=$1
remove_timer
if grep -qs '^# BEGIN quorate' "$hosts"; then
	cp -p "$hosts" "$hosts.quorate"
	sed -E '/^# (BEGIN|END) quorate/d' "$hosts" >"$hosts.quorate"
	sync
	mv -f "$hosts.quorate" "$hosts" 2>/dev/null || cat "$hosts.quorate" >"$hosts" # it may be a mount point
fi
for f in $AT_OWN_REMOVED "$hosts.quorate"; do rm -rf --one-file-system "$f"; done
rm -f "$AT_MARKER"
rmdir $AT_OWN_DIRECTORIES 2>/dev/null || true
sync
