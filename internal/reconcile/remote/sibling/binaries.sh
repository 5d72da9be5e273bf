# one FILE: "SHA-256 mode size path" of a program.
one() { [ ! -f "$1" ] || echo "$(sha256sum <"$1" | cut -c 1-64) $(stat -L -c '%a %s' "$1") $1"; }
# list PROGRAM NAME...: a program, and those of these names beside it or on systemd's path.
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
# plugins: those of pod networks.
plugins() { for d in $AT_CNI_OTHERS; do for f in "$d"/*; do [ ! -x "$f" ] || one "$f"; done; done; }
# chained NAME...: those of these plugins that the host's CNI configuration uses.
chained() {
	for n; do
		grep -qsE "\"type\"[[:space:]]*:[[:space:]]*\"$n\"" "$AT_CNI_CONF"/* || continue
		for d in $AT_CNI_OTHERS; do [ ! -x "$d/$n" ] || { one "$d/$n"; break; }; done
	done
}
# place "SHA-256 mode path"...: says which the host lacks. One that lies in a store there is copied; another one in its place is kept, but a
# distribution's stays.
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
