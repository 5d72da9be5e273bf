# Prints the route to each of the given addresses.
for a; do ip -o route get "$a" || exit; done
