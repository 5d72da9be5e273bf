# Prints the first of the given files that exists.
for f; do [ ! -f "$f" ] || exec cat "$f"; done
