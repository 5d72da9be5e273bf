if command -v socat >/dev/null; then
	case $1-$2 in tcp-*:*) exec socat -d -d - "TCP:[$2]:$3";; tcp-*) exec socat -d -d - "TCP:$2:$3";; *) exec socat -d -d - "UNIX-CONNECT:$2";; esac
fi
[ "$1" = tcp ] || { echo "sshd forwards no sockets and socat is missing: install socat" >&2; exit 127; }
command -v bash >/dev/null || { echo "sshd forwards no ports, and socat and bash are missing: install socat" >&2; exit 127; }
exec bash -c 'exec 3<>"/dev/tcp/$1/$2" || exit 1
echo ready >&2; exec 4<&0
{ cat <&4 >&3; kill $$; } 2>/dev/null &
cat <&3; kill $! 2>/dev/null' bash "$2" "$3"
