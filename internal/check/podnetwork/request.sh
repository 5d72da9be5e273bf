# Read-only. Sends requests from the network namespace of process $1, or from the host's if that is empty. Each further argument is a
# request, "KIND ADDRESS PORT DATA", and names the frame with its result: "ok", with any response after it, or what went wrong.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
pid=${1:-$$}
shift

# inside COMMAND...: prints the output after "ok", or the reason for the failure.
inside() {
	out=$(timeout 2 nsenter -t "$pid" -n "$@" 2>&1)
	case $?:$out in
	0:*) echo "ok $out" ;;
	124:*) echo "timed out" ;;
	*:nsenter:*) echo "gone" ;;
	*) echo "$out" | sed -n '1s/.*: //p' | tr '[:upper:]' '[:lower:]' ;;
	esac
}

tcp() { inside bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2"; }

# dd makes one datagram of the query; bash would split it at each newline byte.
dns() {
	inside bash -c 'set -eo pipefail; exec 3<>"/dev/udp/$0/$1"; printf "$2" | dd obs=512 status=none >&3
		dd bs=512 count=1 status=none <&3 | base64 -w0' "$@"
}

# Any HTTP response will do, so no credentials are sent and the certificate does not matter.
api() {
	case $1 in *:*) url="https://[$1]:$2/livez" ;; *) url="https://$1:$2/livez" ;; esac
	result=$(tcp "$@")
	case $result in ok*) inside curl -qgsSk --noproxy '*' -o /dev/null "$url" ;; *) echo "$result" ;; esac
}

# Nothing listens on a peer's port: a reset shows that the pod was reached.
peer() { tcp "$@" | sed 's/^connection refused$/ok/'; }

datagram() { inside bash -c 'exec 3<>"/dev/udp/$0/$1" && dd if=/dev/zero bs="$2" count=1 status=none >&3 && dd bs=1 count=1 <&3' "$@"; }

unreachables() {
	awk '$1 == "Icmp:" { if (!at) { for (i = 2; i <= NF; i++) if ($i == "InDestUnreachs") at = i } else print $at }
		$1 == "Icmp6InDestUnreachs" { print $2 }' "/proc/$pid/net/snmp" "/proc/$pid/net/snmp6" 2>/dev/null
}

# A firewall that rejects a connection looks like a reset, except that it answers with ICMP.
rejected() {
	for _ in 1 2 3; do
		before=$(unreachables)
		[ "$(peer "$@")" = "timed out" ] || [ "$before" != "$(unreachables)" ] || return 1
	done
}

# A closed UDP port answers with ICMP. If it does so only for small datagrams, the path drops large ones without saying so.
drops_large() {
	[ "$3" -gt 0 ] && [ "$(datagram "$@")" = "timed out" ] && [ "$(datagram "$1" "$2" 1)" = "connection refused" ] &&
		[ "$(datagram "$@")" = "timed out" ]
}

# A Service may still have an endpoint on a node that has just failed, so each request gets three attempts.
attempt() {
	for _ in 1 2 3; do
		result=$("$@")
		case $result in ok*) break ;; esac
	done
	printf '%s|%s\n' "$*" "$result"
}

set -f
# shellcheck disable=SC2086 # a request is split into its words
results=$(for request; do attempt $request & done; wait)
printf '%s\n' "$results" | while IFS='|' read -r request result; do
	frame "$request"
	# shellcheck disable=SC2086
	set -- $request
	case $1:$result in
	peer:ok*)
		shift
		if rejected "$@"; then result="rejected by a firewall"; elif drops_large "$@"; then result="ok small"; fi
		;;
	esac
	echo "$result"
done
frame_end
