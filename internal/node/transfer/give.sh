# Serves files over HTTP to clients that know $SECRET, for as long as heartbeats arrive on stdin.
# $1: ADDRESS:PORT; $2: the heartbeat timeout in seconds; the rest: the files.
at=$1 silence=$2
shift 2
command -v systemd-socket-activate >/dev/null || { echo "it has no systemd-socket-activate" >&2; exit 1; }
export FILES="$*"
# Handles one connection. GET /SECRET/N returns the Nth file, counting from 0.
handler='read -r _ p _
while read -r l && [ ${#l} -gt 1 ]; do :; done
n=${p#/"$SECRET"/}
case $n in "$p" | "" | *[!0-9]*) exit ;; esac
set -- $FILES
[ "$n" -lt $# ] || exit
shift "$n"
printf "HTTP/1.0 200 OK\r\n\r\n"
exec cat "$1"'
# The time limit stops the server if this shell is killed before it can do so.
timeout 900 systemd-socket-activate --accept --inetd -E SECRET -E FILES -l "$at" sh -c "$handler" </dev/null >/dev/null 2>&1 &
stop_server() { kill $! 2>/dev/null && wait $!; }
trap stop_server EXIT
trap 'exit 1' HUP INT TERM PIPE
sleep 0.3
while kill -0 $! 2>/dev/null && [ -n "$(exec timeout "$silence" head -c 1)" ]; do :; done
kill -0 $! 2>/dev/null || { echo "cannot listen on $at" >&2; exit 1; }
stop_server # before any output, because the connection may be closed
frame over
frame_end
