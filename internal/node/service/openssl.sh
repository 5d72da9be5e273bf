# retry_with_openssl STATUS SECONDS URL [CERT KEY]: repeats a request if curl's exit status says that it could not set up TLS, as when it is
# built with NSS and gets an ECDSA key. Prints the body, and succeeds if the response is 200. The server's certificate is not verified.
retry_with_openssl() (
	case $1 in 35 | 58) ;; *) exit "$1" ;; esac
	target=${3#https://}
	printf 'GET /%s HTTP/1.0\r\nHost: %s\r\n\r\n' "${target#*/}" "${target%%/*}" |
		timeout "$2" openssl s_client -quiet -connect "${target%%/*}" ${4:+-cert "$4" -key "$5"} 2>/dev/null |
		awk 'NR == 1 { status = $2 } body { print } /^\r$/ { body = 1 } END { exit status != 200 }'
)
