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
# toml FILE prints a configuration of containerd without its credentials: the only values left are paths to more settings, and defaults.
toml() {
	begin file "$1" || return 0
	awk -v q="'" '{ rest = rest $0 "\n" } END {
		basic = "([^\"\n\\\\]|\\\\.)"
		string = "\"\"\"(\"?\"?(\n|" basic "))*\"\"\"+|\"" basic "*\"|" q q q "(" q "?" q "?[^" q "])*" q q q "+|" q "[^\n" q "]*" q
		while (match(rest, "^(" string "|#[^\n]*|[A-Za-z0-9_-]+|[ \t]+|[^\"" q "])")) {
			word = substr(rest, 1, RLENGTH); rest = substr(rest, RLENGTH + 1)
			bare = word; gsub("[\"" q "]", "", bare)
			if (word ~ /^#/) continue
			if (word == "=") in_value = 1
			else if (word == "[" || word == "{") depth++
			else if (word == "]" || word == "}") depth--
			else if (word == "\n" && !depth) in_value = 0
			else if (bare != word || word ~ /[A-Za-z0-9]/) {
				if (!in_value && depth || last != "=" && rest ~ /^[ \t]*[=.]/) { key = bare; sub("[^\"" q "]*@", "", word) }
				else if (key !~ /^(imports|config_path)$/ && bare != "" && bare !~ /^(false|https:\/\/(registry-1\.)?docker\.io\/?)$/) word = 1
			}
			if (word !~ /^[ \t]/) last = word
			printf "%s", word
		}
	}' "$1"
}
# registries DIR prints the names of the registries that have settings in a hosts directory of containerd, except Docker Hub with its
# defaults. The settings can hold credentials, so nothing else leaves the host.
registries() {
	frame "registries $1"
	dir=$1
	set -- /dev/null
	for f in "$dir"/*/*; do [ ! -f "$f" ] || set -- "$@" "$f"; done
	awk '
	FNR == 1 { n = split(FILENAME, part, "/"); name = part[n - 1] }
	{ sub(/#.*/, "") }
	name == "docker.io" {
		gsub(/https:\/\/(registry-1\.)?docker\.io|server|host|capabilities|pull|resolve|push|[a-z_]+ *= *false/, "")
	}
	/[A-Za-z0-9]/ && !seen[name]++ { print name }' "$@"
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
	toml:*) for f in $p; do toml "$f"; done ;;
	registries:*) registries "$p" ;;
	resolve:*) frame "resolved"; timeout 2 getent ahosts "$p" 2>/dev/null ;;
	esac
done
frame_end
