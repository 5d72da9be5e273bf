# Sends HTTP requests to the host's own services, with one curl process and without any HTTP proxy.
#
# request NAME SECONDS URL [CERT KEY]: queues a request.
# request_named NAME SECONDS CA ADDRESS URL: queues a request to ADDRESS, and verifies the certificate against the CA and the URL's host
# name. Its response is the HTTP status, or 000. It must be queued last, because curl may omit the delimiter if it fails early.
# send_requests: sends the queued requests. curl reads its options from stdin, because they contain the secret frame delimiter.
# response NAME: prints a response, or nothing if there was none.
# check_name SECONDS CA ADDRESS URL: sends the request of request_named at once, and returns curl's exit status.
#
# If $is_old is set, curl may lack --next and --connect-to. Each request is then sent at once, and request_named gets no response.
NL='
'
requested= options= sent=0
request() {
	if [ -n "${is_old:-}" ]; then
		requested="$requested $1" sent=$((sent + 1))
		shift
		l=$(curl -qgsk --noproxy '*' -m "$1" ${3:+--cert "$3" --key "$4"} "$2" || retry_with_openssl $? "$@")
		eval "response$sent=\$l\$NL"
		return
	fi
	options="$options${requested:+next$NL}silent${NL}insecure${NL}noproxy = \"*\"${NL}max-time = $2${NL}write-out = \"\\n$quorate_mark\\n\"${NL}url = \"$3\"$NL"
	[ $# -lt 5 ] || options="${options}cert = \"$4\"${NL}key = \"$5\"$NL"
	requested="$requested $1"
}
request_named() {
	[ -f "$3" ] && [ -z "${is_old:-}" ] || return 0
	options="$options${requested:+next$NL}silent${NL}noproxy = \"*\"${NL}max-time = $2${NL}cacert = \"$3\"${NL}connect-to = \"::$4\"${NL}output = \"/dev/null\"${NL}"
	options="${options}write-out = \"%{http_code}\\n$quorate_mark\\n\"${NL}url = \"$5\"$NL"
	requested="$requested $1"
}
check_name() (
	option=--connect-to route=::$3 url=$4
	if [ -n "${is_old:-}" ]; then
		name=${url#https://} name=${name%/} name=${name%:*} address=${3%:*} address=${address#\[}
		case $name in \[*) exit 4 ;; esac # curl's status for a missing feature: --resolve cannot replace an IPv6 address
		option=--resolve route=$name:${3##*:}:${address%\]} url=https://$name:${3##*:}/
	fi
	exec curl -qs --noproxy '*' -m "$1" -o /dev/null --cacert "$2" $option "$route" "$url"
)
send_requests() {
	[ -n "$options" ] || return 0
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
