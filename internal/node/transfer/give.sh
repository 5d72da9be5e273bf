# Hands files to who knows $SECRET, for as long as bytes come on stdin. $1: ADDRESS:PORT, $2: seconds of silence, $3…: the files.
at=$1 silence=$2
shift 2
export FILES="$*"
# What answers a connection: GET /SECRET/N means the Nth file, counted from 0.
handler='read -r _ p _
while read -r l && [ ${#l} -gt 1 ]; do :; done
n=${p#/"$SECRET"/}
case $n in "$p" | "" | *[!0-9]*) exit ;; esac
set -- $FILES
[ "$n" -lt $# ] || exit
shift "$n"
printf "HTTP/1.0 200 OK\r\n\r\n"
exec cat "$1"'
# The time limit is for a shell that was killed before it could end what it started.
timeout 900 systemd-socket-activate --accept --inetd -E SECRET -E FILES -l "$at" sh -c "$handler" </dev/null >/dev/null 2>&1 &
stop_server() { kill $! 2>/dev/null && wait $!; }
trap stop_server EXIT
trap 'exit 1' HUP INT TERM PIPE
sleep 0.3
while kill -0 $! 2>/dev/null && [ -n "$(exec timeout "$silence" head -c 1)" ]; do :; done
kill -0 $! 2>/dev/null || { echo "cannot listen on $at" >&2; exit 1; }
stop_server # before anything is said: nobody may hear it any more
frame over
frame_end
