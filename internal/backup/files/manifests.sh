# Lists the files in the directory $1, and in $2 unless that is empty.
for f in "$1"/* ${2:+"$2"/*}; do [ ! -f "$f" ] || echo "$f"; done
