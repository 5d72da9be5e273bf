# Holds the lock for as long as bytes arrive on stdin (not newlines, which the shell strips). Its child processes do not inherit the lock.
# Only root may open the file, because anyone who can open it can lock it. $1 is the directory, $2 the holder's info, and $3 the heartbeat
# timeout in seconds.
umask 077; mkdir -p "$1" && chmod 0700 "$1" || exit 1
if [ -L "$1/lock" ] || { [ -e "$1/lock" ] && [ ! -f "$1/lock" ]; }; then rm -f "$1/lock"; fi
exec 9>>"$1/lock" && chmod 0600 "$1/lock" || exit 1
flock -n 9 || { frame holder; [ ! -f "$1/lock.info" ] || cat "$1/lock.info" 2>/dev/null; frame_end; exit 75; }
[ "/proc/$$/fd/9" -ef "$1/lock" ] || { echo "$1/lock was replaced meanwhile: run it again" >&2; exit 1; }
rm -f "$1/lock.info.new"
printf '%s\n' "$2" >"$1/lock.info.new" && mv -T "$1/lock.info.new" "$1/lock.info" || exit 1
while [ -n "$(exec timeout "$3" head -c 1 9>&-)" ]; do :; done
rm -f "$1/lock.info"; frame released; frame_end
