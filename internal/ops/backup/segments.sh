# Prints a frame for each history segment that exists. $1: the directory; the rest: the file names.
cd "$1" || exit 1
shift
for name; do
	if [ -f "$name" ]; then frame "$name"; cat -- "$name"; fi
done
frame_end
