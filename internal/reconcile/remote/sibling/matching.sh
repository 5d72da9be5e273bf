# Prints the files that match the pattern $1.
IFS=
frame "begin"
for f in $1; do
	[ ! -f "$f" ] || { frame "file $f"; cat "$f" || exit; }
done
frame_end
