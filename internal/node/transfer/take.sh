# Downloads files from give.sh on another host. $1: its ADDRESS:PORT; the rest: "SHA256 MODE PATH" for each file, in the server's order.
die() {
	echo "$1" >&2
	exit 1
}
from=$1 n=0 late=0
shift
for f; do
	sum=${f%% *} f=${f#* }
	mode=${f%% *} f=${f#* }
	check_links "${f%/*}"
	remove_special "$f" "$f.handed"
	(umask 022 && mkdir -p -- "${f%/*}") || exit 1
	rm -f -- "$f.handed"
	until printf 'url = "http://%s/%s/%d"\n' "$from" "$SECRET" $n |
		curl -qgsSK - --noproxy '*' --connect-timeout 3 --speed-limit 1000 --speed-time 20 -o "$f.handed"; do
		code=$?
		[ $n = 0 ] && [ ! -s "$f.handed" ] || exit 1
		# The server may not be listening yet. curl exits with 7 if it cannot connect.
		[ $code = 7 ] && [ $late -lt 30 ] || exit 7
		late=$((late + 1))
		sleep 0.1
	done
	is=$(sha256sum <"$f.handed")
	[ "${is%% *}" = "$sum" ] || { rm -f -- "$f.handed" && die "$f: the received file has the wrong digest"; }
	chmod -- "$mode" "$f.handed" && sync -- "$f.handed" && mv -fT -- "$f.handed" "$f" || exit 1
	n=$((n + 1))
done
