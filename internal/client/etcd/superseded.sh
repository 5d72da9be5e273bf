# Atomically adds its arguments as lines to the file $superseded, replacing any line that starts with the same cluster ID.
if [ $# -gt 0 ]; then
	mkdir -p "${superseded%/*}"
	rm -f "$superseded.old" "$superseded.new" # they may be symlinks
	cat "$superseded" >"$superseded.old" 2>/dev/null || true
	for l; do
		grep -v "^${l%% *}\( \|\$\)" "$superseded.old" >"$superseded.new" || true
		printf '%s\n' "$l" >>"$superseded.new"
		mv "$superseded.new" "$superseded.old"
	done
	sort -u "$superseded.old" >"$superseded.new"; rm -f "$superseded.old"
	sync "$superseded.new"; mv -T "$superseded.new" "$superseded"; sync "${superseded%/*}"
fi
