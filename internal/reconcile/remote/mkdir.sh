# Creates missing directories. Arguments: MODE OWNER PATH for each.
while [ $# -gt 0 ]; do
	[ -d "$3" ] || { mkdir -p "$3"; chmod "$1" "$3"; chown "$2" "$3"; }
	shift 3
done
