# one FILE: prints "SHA256 MODE SIZE PATH" for a binary, if it exists.
one() { [ ! -f "$1" ] || echo "$(sha256sum <"$1" | cut -c 1-64) $(stat -L -c '%a %s' "$1") $1"; }
# list BINARY NAME...: describes a binary, and the named ones in the same directory or on systemd's PATH.
list() {
	one "$1"
	d=${1%/*}
	shift
	for n; do
		for at in "$d" /usr/local/sbin /usr/local/bin /usr/sbin /usr/bin; do
			[ ! -x "$at/$n" ] || { one "$at/$n"; break; }
		done
	done
}
# plugins: describes all CNI plugins.
plugins() { for d in $AT_CNI_OTHERS; do for f in "$d"/*; do [ ! -x "$f" ] || one "$f"; done; done; }
# chained NAME...: describes those of these plugins that the host's CNI configuration uses.
chained() {
	for n; do
		grep -qsE "\"type\"[[:space:]]*:[[:space:]]*\"$n\"" "$AT_CNI_CONF"/* || continue
		for d in $AT_CNI_OTHERS; do [ ! -x "$d/$n" ] || { one "$d/$n"; break; }; done
	done
}
# place "SHA256 MODE PATH"...: installs binaries from the host's artifact stores, and prints the paths of those that are not there. A
# different binary at the path is backed up first, unless it belongs to the distribution, in which case it stays.
place() {
	for p; do
		sum=${p%% *} p=${p#* } mode=${p%% *} f=${p#* }
		if [ -e "$f" ]; then
			case ${f%/*} in /usr/bin | /usr/sbin | /bin | /sbin) continue ;; esac
			[ "$(sha256sum <"$f" | cut -c 1-64)" != "$sum" ] || continue
			k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)$f
			mkdir -p -m 700 $AT_KEPT && mkdir -p "${k%/*}" && mv -f "$f" "$k"
		fi
		mkdir -p "${f%/*}"
		for d in $AT_SEED $AT_STORE; do
			s=$d/sha256/$sum/${f##*/}
			[ -s "$s" ] && [ "$(sha256sum <"$s" | cut -c 1-64)" = "$sum" ] || continue
			install -m "$mode" "$s" "$f.new" && mv -f "$f.new" "$f" && continue 2
		done
		echo "$f"
	done
}
