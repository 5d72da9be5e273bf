# ask NAME SECONDS URL [CERT KEY] notes what a running service is to be asked, ask_all asks all of it with one curl, and said NAME
# prints an answer: nothing when there was none. The options are on stdin, for they hold the mark. ask_named NAME SECONDS
# CA AT URL asks the server at AT, as CA and URL's name say who it is; said NAME is the HTTP code then, 000 when there
# was none. It must be the last: who fails before it begins may leave out its mark. A proxy of the host's environment takes
# no part: what runs here is asked here.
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
