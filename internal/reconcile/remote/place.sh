# Takes paths in a store, and prints where each file exists with the digest that its directory is named after. A modified file is backed up
# for investigation, and is then replaced.
for p; do
	expected=${p#sha256/}; expected=${expected%%/*}
	for d in $AT_SEED $AT_STORE; do
		[ -s "$d/$p" ] || continue
		actual=$(digests "$d/$p")
		if [ "${actual%% *}" = "$expected" ]; then echo "there $p $d"; break; fi
		[ "$d" = $AT_STORE ] || continue
		k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)$d/$p
		(umask 077 && mkdir -p "${k%/*}") && cp -p "$d/$p" "$k" && chmod 600 "$k" && echo "changed $p $k"
	done
done
