# Prints which of its arguments is the first file, and that file's size, time, whether it is locked, and first bytes. Without one, it
# prints "directory" or "none".
i=0
for f; do
	if [ -f "$f" ]; then
		flock -n -s -E 75 "$f" true 2>/dev/null && locked=0 || locked=$?
		echo "$i $(stat -L -c '%s %Y' -- "$f") $locked x$(head -c 512 -- "$f" | od -An -v -tx1 | tr -d ' \n')"
		exit
	fi
	i=$((i + 1))
done
if [ -d "$1" ]; then echo directory; else echo none; fi
