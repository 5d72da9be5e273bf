# Moves a component's obsolete patches aside, and prints the old and the new path of each.
# $1: the patch directory; $2: the backup directory; $3: the component; $4: the names of the files to keep.
cd "$1" 2>/dev/null || exit 0
for f in "$3"*; do
	[ -f "$f" ] || continue
	case " $4 " in *" $f "*) continue ;; esac
	mkdir -p -m 700 "$2"; k=$2/$(date -u +%Y%m%dT%H%M%SZ)$1; mkdir -p "$k" && mv "$f" "$k/" && echo "$1/$f	$k/$f"
done
