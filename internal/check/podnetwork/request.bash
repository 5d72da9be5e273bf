# shellcheck shell=bash
# Read-only. Each argument is a request, "KIND ADDRESS PORT DATA". Prints a line "REQUEST|RESULT" for each, where the result is "ok",
# with any response after it, or what went wrong. It uses builtins where it can, because starting processes is most of its cost.

# limited COMMAND...: runs a command for at most 2 seconds, and sets result.
limited() {
	local fd pid
	exec {fd}< <("$@" 2>&1 && echo ok)
	pid=$!
	read -r -t 2 -u $fd result
	if (($? > 128)); then
		kill $pid
		result="timed out"
	fi
	exec {fd}<&-
	[[ $result == ok* ]] || { result=${result##*: } result=${result,,}; }
}

tcp() { exec 3<>"/dev/tcp/$1/$2"; }

# dd makes one datagram of the query; bash would split it at each newline byte.
dns() {
	local response
	set -o pipefail
	exec 3<>"/dev/udp/$1/$2" && printf %b "$3" | dd obs=512 status=none >&3 &&
		response=$(timeout 3 dd bs=512 count=1 status=none <&3 | base64 -w0) && echo "ok $response"
}

upstream() { dns "$@"; }

apiserver() { tcp "$@"; }

# Any HTTP response will do, so no credentials are sent and the certificate does not matter.
api() {
	local address=$1
	[[ $address != *:* ]] || address="[$address]"
	tcp "$@" && curl -qgsSk -m 3 --noproxy '*' -o /dev/null "https://$address:$2/livez"
}

datagram() { exec 3<>"/dev/udp/$1/$2" && dd if=/dev/zero bs="$3" count=1 status=none >&3 && read -r -N 1 -u 3 _; }

# unreachables sets count to the numbers of ICMP "destination unreachable" messages that this network namespace has received.
unreachables() {
	local words i at=0
	count=
	while read -ra words; do
		[[ ${words[0]} == Icmp: ]] || continue
		((at == 0)) || count=${words[at]}
		for i in "${!words[@]}"; do [[ ${words[i]} != InDestUnreachs ]] || at=$i; done
	done <<<"$(</proc/net/snmp)"
	[[ -e /proc/net/snmp6 && $(</proc/net/snmp6) =~ Icmp6InDestUnreachs[[:space:]]+([0-9]+) ]] && count+=" ${BASH_REMATCH[1]}"
}

# A firewall that rejects a connection looks like a reset, except that it answers with ICMP.
rejected() {
	local before
	for _ in 1 2 3; do
		unreachables
		before=$count
		limited tcp "$@"
		unreachables
		[[ $result == "timed out" || $count != "$before" ]] || return 1
	done
}

# A closed UDP port answers with ICMP. If it does so only for small datagrams, the path drops large ones without saying so.
drops_large() {
	(($3 > 0)) && limited datagram "$@" && [[ $result == "timed out" ]] &&
		limited datagram "$1" "$2" 1 && [[ $result == "connection refused" ]] &&
		limited datagram "$@" && [[ $result == "timed out" ]]
}

# A Service may still have an endpoint on a node that has just failed, so each request gets three attempts.
attempt() {
	for _ in 1 2 3; do
		limited "${1/peer/tcp}" "${@:2}"
		# Nothing listens on a peer's port: a reset shows that the pod was reached.
		[[ $1 != peer || $result != "connection refused" ]] || result=ok
		# Without an upstream server, more attempts would only delay the report.
		[[ $result != ok* && $1 != upstream ]] || break
	done
	printf '%s|%s\n' "$*" "$result"
}

set -f
# shellcheck disable=SC2086 # a request is split into its words
results=$(for request; do attempt $request & done; wait)
# The ICMP counters are shared, so the peers that were reached are examined one at a time.
while IFS='|' read -r request verdict; do
	read -r kind address port size <<<"$request"
	if [[ $kind != peer || $verdict != ok ]]; then
		:
	elif rejected "$address" "$port"; then
		verdict="rejected by a firewall"
	elif drops_large "$address" "$port" "$size"; then
		verdict="ok small"
	fi
	printf '%s|%s\n' "$request" "$verdict"
done <<<"$results"
