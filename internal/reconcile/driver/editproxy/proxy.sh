# shellcheck shell=sh
# Gives the nginx or HAProxy that listens on the API servers' port a new configuration, whether it runs in a pod or as a unit.
# $1: the configuration file; $2: a file with its new content. Prints the path of the backup.
config=$1 new=$2
kept=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)$config

# restore MESSAGE: rolls back and exits. If the new content stayed on disk, the proxy would seem to have loaded it.
restore() {
	cat "$kept" >"$config"
	echo "$1; the old configuration is back in place" >&2
	exit 1
}

# Worker processes hold the socket too; their master is the one to signal.
pid=$(ss -Hltnp "sport = :$PORT_API_SERVER" | sed -nE 's/.*pid=([0-9]+),.*/\1/p' | head -n 1)
name=
if [ -n "$pid" ]; then
	name=$(cat "/proc/$pid/comm")
	while parent=$(sed -n 's/^PPid:\t*//p' "/proc/$pid/status") && [ "$(cat "/proc/$parent/comm")" = "$name" ]; do pid=$parent; done
fi
case $name in
'' | nginx*) ;;
haproxy*)
	tr '\0' '\n' <"/proc/$pid/cmdline" | grep -q '^-Ws\{0,1\}$' || grep -q '^[[:blank:]]*master-worker' "$config" ||
		{ echo "HAProxy runs without -W and cannot reload: change its servers and restart it by hand" >&2; exit 1; }
	;;
*) echo "port $PORT_API_SERVER belongs to $name, and quorate reloads only nginx and HAProxy: change its servers by hand" >&2; exit 1 ;;
esac

mkdir -p -m 700 "$AT_KEPT"
mkdir -p "${kept%/*}"
cp -p "$config" "$kept"
# In place, because a pod may have this one file mounted.
cat "$new" >"$config" || restore "the new configuration could not be written"
rm -f "$new"
sync "$config"

# check FLAG...: validates the configuration with the proxy's own binary, in its mount namespace.
check() { output=$(nsenter -t "$pid" -m -r "${exe% (deleted)}" "$@" 2>&1) || restore "$name rejects the new configuration: $output"; }
exe=$(readlink "/proc/${pid:-self}/exe") # a package upgrade may have replaced it
words=$(tr '\0' ' ' <"/proc/${pid:-self}/cmdline")
case $name in
nginx*)
	file=$(echo "$words" | sed -nE 's/.* -c ([^ ]+).*/\1/p')
	prefix=$(echo "$words" | sed -nE 's/.* -p ([^ ]+).*/\1/p')
	directives=$(echo "$words" | sed -nE 's/.* -g (.*;).*/\1/p') # they may load the stream module
	check -t -q ${file:+-c "$file"} ${prefix:+-p "$prefix"} ${directives:+-g "$directives"}
	kill -s HUP "$pid" || restore "nginx could not be reloaded"
	;;
haproxy*)
	# shellcheck disable=SC2046 # one word for each flag and file
	check -c -q $(echo "$words" | grep -oE ' -f [^ ]+')
	kill -s USR2 "$pid" || restore "HAProxy could not be reloaded"
	;;
esac
echo "$kept"
