# Lists the small files below $PLACES that contain one of the lines in $1, except those in $2. A file that is in $3 is listed as used. $4
# is the kubelet's directory, which is searched without the volumes of pods.
among() { for o in $2; do [ ! "$1" -ef "$o" ] || return 0; done; return 1; }
frame copies
{ find $PLACES -xdev -type f -size -200k
	find "$4" -maxdepth 2 -type f -size -200k
	[ -z "$3" ] || find -L $3 -maxdepth 0 -type f -size -200k
} 2>/dev/null | sort -u | xargs -r -d '\n' grep -lsF -e "$1" | while IFS= read -r f; do
	if among "$f" "$2"; then :; elif among "$f" "$3"; then echo "used $f"; else echo "other $f"; fi
done
frame_end
