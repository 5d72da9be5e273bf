# digests FILE...: prints "SHA256 FILE" for each readable file. Hashing all binaries takes seconds, so digests are cached in $AT_RUN by
# device, inode, size and ctime, which users cannot set. If $digests_for is set, uncached files are skipped after that many seconds, and
# left for the next call.
digests() {
	[ $# -gt 0 ] || return 0
	IFS=. read -r began _ </proc/uptime
	seen=$AT_RUN/digests
	{ [ -f "$seen" ] && [ ! -L "$seen" ]; } || rm -f "$seen" 2>/dev/null
	[ -w "$seen" ] || (umask 077 && mkdir -p "$AT_RUN" && : >>"$seen") 2>/dev/null || seen=/dev/null
	stat -L -c '%d:%i:%s:%.9Z %n' -- "$@" 2>/dev/null |
		awk -v seen="$seen" 'BEGIN { while ((getline l < seen) > 0) { split(l, w, " "); sum[w[1]] = w[2] } }
			{ print ($1 in sum ? sum[$1] : "-"), $0 }' |
		while read -r sum key file; do
			if [ "$sum" = - ]; then
				IFS=. read -r now _ </proc/uptime
				[ -z "${digests_for:-}" ] || [ $((now - began)) -lt "$digests_for" ] || continue
				if command -v openssl >/dev/null 2>&1; then sum=$(openssl dgst -sha256 -r <"$file"); else sum=$(sha256sum <"$file"); fi || continue
				sum=${sum%% *}
				echo "$key $sum" >>"$seen"
			fi
			echo "$sum $file"
		done
}
