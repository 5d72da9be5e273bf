# Makes the user $2 the owner of the sockets of the unit $1's main process and its children.
p=$(systemctl show -p MainPID "$1" | cut -d= -f2-)
[ "${p:-0}" != 0 ] && [ "$(stat -c %U "/proc/$p")" != "$2" ] || exit 0
for p in "$p" $(cat "/proc/$p/task/$p/children" 2>/dev/null); do
	for f in "/proc/$p/fd/"*; do
		case $(readlink "$f") in socket:*) chown "$2" "$f" 2>/dev/null || true ;; esac
	done
done
