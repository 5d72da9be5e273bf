# Moves the drop-ins that change the commands of $UNIT below the backup directory $k. Prints the old and the new path of each.
for f in /etc/systemd/system/"$UNIT".d/*.conf /run/systemd/system/"$UNIT".d/*.conf; do
	[ -f "$f" ] && grep -q '^[[:space:]]*Exec' "$f" || continue
	mkdir -p -m 700 "$AT_KEPT"; mkdir -p "$k${f%/*}"; mv "$f" "$k$f"; echo "$f"; echo "$k$f"
	rmdir "${f%/*}" 2>/dev/null || true
done
