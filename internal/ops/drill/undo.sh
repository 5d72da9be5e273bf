# Undoes and lists all faults on a host. It keeps the marker files for powered-off hosts.
for d in $AT_FAULTS/*; do
	[ -e "$d" ] || continue
	if [ -f "$d" ]; then echo "off ${d##*/}"; continue; fi
	sed -n "s/^ACTION='\(.*\)'/undid \1/p" "$d/fault" 2>/dev/null
	systemctl stop "quorate-drill-${d##*/}" 2>/dev/null
	if [ -e "$d/fault" ]; then sh "$d/fault" undo || failed=1; else rm -rf "$d"; fi
done
exit "${failed:-0}"
