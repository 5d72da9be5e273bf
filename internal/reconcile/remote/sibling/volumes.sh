# Prints "MODE SIZE PATH" for up to 65 files at or below each given path, or "absent 0 PATH".
for p; do
	[ -e "$p" ] || { echo "absent 0 $p"; continue; }
	find -L "$p" -xdev -type f -exec stat -L -c '%a %s %n' {} + | head -n 65
done
