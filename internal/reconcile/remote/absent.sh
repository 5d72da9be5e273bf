# Prints the given paths that do not exist.
for p; do [ -e "$p" ] || echo "$p"; done
