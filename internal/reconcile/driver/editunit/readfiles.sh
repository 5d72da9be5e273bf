# Prints a frame for each file whose path starts with $1, and one more, because a reply must not be empty.
for f in "$1"*; do [ -f "$f" ] && { frame "$f"; cat "$f"; }; done
frame x; frame_end
