# Prints the modes, owners and contents of files. An argument is PATH, +DIR for the files below a directory, or =DIR for a directory and
# its immediate subdirectories. Files larger than 1 MiB are only named.
frame begin
for p; do
	f=${p#[+=]}
	case $p in
	+*) [ ! -d "$f" ] || find -L "$f" -xdev -type f | head -n 65 ;;
	=*) [ ! -d "$f" ] || find -L "$f" -xdev -maxdepth 1 -type d ;;
	*) [ ! -e "$f" ] || echo "$f" ;;
	esac
done | sort -u | while IFS= read -r f; do
	if [ -d "$f" ]; then
		frame "folder $f"; stat -L -c '%a %u:%g %U:%G' "$f"
	elif [ -f "$f" ] && [ "$(stat -L -c %s "$f")" -gt 1048576 ]; then
		frame "big $f"
	elif [ -f "$f" ]; then
		frame "mode $f"; stat -L -c '%a %u:%g %U:%G' "$f"
		frame "file $f"; cat "$f"
	fi
done
frame_end
