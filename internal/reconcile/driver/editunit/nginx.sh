# Validates the staged configuration $2.quorate, installs it and reloads nginx. Prints the path of the backup.
# $1: the unit; $2: the configuration file; $3: the backup directory; the rest: nginx's command line for the staged file.
unit=$1 config=$2 kept=$3; shift 3
trap 'rm -f "$config.quorate"' EXIT
output=$("$@" -t 2>&1) || { echo "$output" >&2; exit 1; }
k=$kept/$(date -u +%Y%m%dT%H%M%SZ)$config
mkdir -p -m 700 "$kept"; mkdir -p "${k%/*}"; cp -p "$config" "$k"
chmod --reference="$config" "$config.quorate"; chown --reference="$config" "$config.quorate"
mv -f "$config.quorate" "$config"
systemctl reload "$unit" 2>/dev/null || systemctl kill -s HUP --kill-who=main "$unit" || {
	cp -p "$k" "$config" # otherwise nginx would seem to have loaded it
	exit 1
}
echo "$k"
