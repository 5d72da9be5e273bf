# Sends HTTP requests to the host's own services, with one curl process and without any HTTP proxy.
#
# request NAME SECONDS URL [CERT KEY]: queues a request.
# request_named NAME SECONDS CA ADDRESS URL: queues a request to ADDRESS, and verifies the certificate against the CA and the URL's host
# name. Its response is the HTTP status, or 000. It must be queued last, because curl may omit the delimiter if it fails early.
# send_requests: sends the queued requests. curl reads its options from stdin, because they contain the secret frame delimiter.
# response NAME: prints a response, or nothing if there was none.
NL='
'
requested= options=
request() {
	options="$options${requested:+next$NL}silent${NL}insecure${NL}noproxy = \"*\"${NL}max-time = $2${NL}write-out = \"\\n$quorate_mark\\n\"${NL}url = \"$3\"$NL"
	[ $# -lt 5 ] || options="${options}cert = \"$4\"${NL}key = \"$5\"$NL"
	requested="$requested $1"
}
request_named() {
	[ -f "$3" ] || return 0
	options="$options${requested:+next$NL}silent${NL}noproxy = \"*\"${NL}max-time = $2${NL}cacert = \"$3\"${NL}connect-to = \"::$4\"${NL}output = \"/dev/null\"${NL}"
	options="${options}write-out = \"%{http_code}\\n$quorate_mark\\n\"${NL}url = \"$5\"$NL"
	requested="$requested $1"
}
send_requests() {
	[ -n "$requested" ] || return 0
	responses=$(curl -q -K - 2>/dev/null <<END
$options
END
	)
	i=1 response1=
	while IFS= read -r l; do
		case $l in
		"$quorate_mark") i=$((i + 1)); eval "response$i=" ;;
		*) eval "response$i=\"\${response$i}\$l\$NL\"" ;;
		esac
	done <<END
$responses
END
}
response() {
	i=0
	for a in $requested; do
		i=$((i + 1))
		[ "$a" != "$1" ] || eval "printf '%s' \"\$response$i\""
	done
}
