# Prints files of a host. Read-only. Each argument is KIND:PATH; the kinds are described in files.go.
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
printed=
newline='
'
# begin KIND FILE starts the frame of a regular file, unless that was printed already.
begin() {
	[ -f "$2" ] || return 1
	case $printed in *"|$1 $2|"*) return 1 ;; esac
	printed="$printed|$1 $2|"
	frame "$1 $2"
}
text() { ! begin file "$1" || head -c 1048576 "$1"; }
# pem FILE... prints the certificates in files. Of a private key it prints only that there is one.
# It uses shell builtins, because a control plane node can have a hundred such files.
pem() {
	while IFS= read -r f; do
		[ -n "$f" ] || continue
		certs='' inside=''
		while IFS= read -r l || [ -n "$l" ]; do
			case $l in
			*-BEGIN\ CERTIFICATE-*) inside=yes ;;
			*-BEGIN\ *PRIVATE\ KEY-*) inside=; begin key "$f" ;;
			esac
			[ -z "$inside" ] || certs="$certs$l$newline"
			case $l in *-END\ *) inside= ;; esac
		done <"$f"
		[ -z "$certs" ] || ! begin cert "$f" || printf '%s' "$certs"
	done <<END
$(grep -Ils -D skip -e '-BEGIN ' -- "$@")
END
}
# registries CONFIG prints the names of the registries that have settings in containerd's configuration or in its hosts directories,
# except Docker Hub with its defaults. The settings can hold credentials, so nothing else leaves the host.
registries() {
	frame "registries"
	config=$1
	dirs=$(sed -nE "s/^[[:blank:]]*config_path *= *[\"']([^\"']+).*/\1/p" "$config" 2>/dev/null | tr : ' ')
	set -- /dev/null
	[ ! -f "$config" ] || set -- "$config"
	for d in ${dirs:-${config%/*}/certs.d}; do for f in "$d"/*/*; do [ ! -f "$f" ] || set -- "$@" "$f"; done; done
	awk -v config="$config" -v quote="[\"']" '
	FNR == 1 { n = split(FILENAME, part, "/"); name = FILENAME == config ? "" : part[n - 1] }
	FILENAME == config && /^[ \t]*\[/ {
		name = ""
		if (!sub(/^[^#]*registry\.(mirrors|configs|auths)\./, "")) next
		if ($0 ~ "^" quote) { split($0, part, quote); name = part[2] } else { split($0, part, /\.|\]/); name = part[1] }
		sub(/^.*(@|:\/\/)/, "", name); sub(/\/.*/, "", name)
		next
	}
	{ sub(/#.*/, "") }
	name == "docker.io" {
		gsub(/https:\/\/(registry-1\.)?docker\.io|endpoint|server|host|capabilities|pull|resolve|push|[a-z_]+ *= *false/, "")
	}
	name != "" && /[A-Za-z0-9]/ && !seen[name]++ { print name }' "$@"
}
frame "files"
for a; do
	p=${a#*:}
	case $a in
	file:*) text "$p" ;;
	dir:*) for f in "$p"/*; do text "$f"; done ;;
	configs:*) for f in "$p"/*.conf "$p"/*.cfg; do text "$f"; done ;;
	dropins:*) for f in "$p"/*.conf "$p"/*/*.conf "$p"/*/*/*.conf; do text "$f"; done ;;
	glob:*) for f in $p; do text "$f"; done ;;
	pem:*) pem "$p" ;;
	pems:*) pem "$p"/* ;;
	pemtree:*) pem "$p"/* "$p"/*/* ;;
	registries:*) registries "$p" ;;
	resolve:*) frame "resolved"; timeout 2 getent ahosts "$p" 2>/dev/null ;;
	esac
done
frame_end
