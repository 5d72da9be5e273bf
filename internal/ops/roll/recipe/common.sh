
set -eu
export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
umask 022

die() { echo "$*" >&2; exit 1; }
has() { command -v "$1" >/dev/null; }
want_reboot() { touch /run/reboot-required; }
nothing_to_do() {
	echo "$*"
	[ "${QUORATE_CHECK:-}" != 1 ] || exit 100
	exit 0
}

# number prints the first version in its input, and `older A B` compares two.
number() { grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1; }
older() { [ "$(printf '%s\n' "${1#v}" "${2#v}" | sort -V | head -n 1)" != "${2#v}" ]; }

# property UNIT NAME
property() { systemctl show "$1.service" | sed -n "s/^$2=//p"; }
# arguments UNIT: prints the command line of a running unit, one argument on each line.
arguments() { tr '\0' '\n' 2>/dev/null <"/proc/$(property "$1" MainPID)/cmdline" || true; }
# flag PATTERN: prints the last value of a flag in such a command line.
flag() { awk -v name="^($1)" '$0 ~ name "$" { getline; value = $0 } sub(name "=", "") { value = $0 } END { print value }'; }
# running UNIT: prints the version of a unit's process, or nothing.
running() { "/proc/$(property "$1" MainPID)/exe" --version 2>/dev/null | number; }

# find_kubelet sets $kubernetes to the kubelet's version, $kubelet_files to the files that configure it, and $runtime to docker,
# containerd, other or none.
find_kubelet() {
	runtime=none kubelet_files=
	[ "$(property $UNIT_KUBELET LoadState)" = loaded ] || return 0
	kubernetes=$({ running $UNIT_KUBELET; echo "$kubernetes"; } | number)
	for file in $(property $UNIT_KUBELET '\(FragmentPath\|DropInPaths\|EnvironmentFiles*\)') $AT_KUBELET_INSTANCE $AT_KUBELET_CONFIG \
		"$(arguments $UNIT_KUBELET | flag --config)"; do
		[ ! -f "$file" ] || kubelet_files="$kubelet_files $file"
	done
	find_dockershim $UNIT_KUBELET.service $kubelet_files
	endpoint=$(arguments $UNIT_KUBELET | flag --container-runtime-endpoint)
	case ${dockershim:-${endpoint:-$(kubelet_setting '(runtime-endpoint|RuntimeEndpoint)[^/]*/[^ ]*' | head -n 1)}} in
	*containerd.sock* | '') runtime=containerd ;;
	*docker*) runtime=docker ;;
	*) runtime=other ;;
	esac
}
kubelet_setting() { grep -hv '^[[:space:]]*#' /dev/null $kubelet_files | grep -oE -e "$1"; }

# find_containerd sets $binary and $config from containerd's unit, which need not be running.
find_containerd() {
	words=$(property $UNIT_CONTAINERD ExecStart | sed 's/.*argv\[\]=//; s/ ;.*//' | tr ' ' '\n')
	binary=$(echo "$words" | head -n 1) config=$({ echo "$words"; arguments $UNIT_CONTAINERD; } | flag '-c|--config')
	config=${config:-$AT_CONTAINERD_CONFIG}
	case $binary in /*/containerd) ;; *) die "no unit $UNIT_CONTAINERD.service runs containerd directly; install containerd's package" ;; esac
}
# dump BINARY FILE: prints containerd's effective configuration. `setting PATTERN` prints the first string with such a key from it.
dump() { if [ -e "$2" ]; then "$1" --config "$2" config dump; else "$1" config default; fi; }
setting() { sed -nE "s/^ *($1) = ['\"]([^'\"]+)['\"].*/\\2/p" | head -n 1; }
run_ctr() { "${binary%/*}/ctr" -a $AT_CONTAINERD_SOCKET -n k8s.io "$@"; }
serves_cri() { run_ctr plugins ls | grep -qE 'grpc\.v1 +cri .* ok *$'; }
restart_containerd() {
	systemctl daemon-reload
	if systemctl restart $UNIT_CONTAINERD.service; then
		for delay in 0 1 2 4 8; do # without Type=notify, systemd does not wait for the socket
			sleep $delay
			! serves_cri || return 0
		done
	fi
	journalctl -u $UNIT_CONTAINERD.service -n 200 --no-pager | grep -iE 'fail|invalid' | tail -n 10
	return 1
}

# to_go_back COMMAND: adds a command to the start of the script that undoes the recipe, unless it is there.
to_go_back() {
	! grep -qsxF -e "$1" "$dir/go-back" || return 0
	{ printf 'set -e\n%s\n' "$1"; tail -n +2 "$dir/go-back" 2>/dev/null || echo "rm -rf $dir/old $dir/unfinished $dir/go-back"; } >"$dir/next"
	sync
	mv "$dir/next" "$dir/go-back"
}
# back_up FILE: has that script restore a file, or remove it if it is new. Only the first call for a file counts.
back_up() {
	! grep -qsF " '$1'" "$dir/go-back" || return 0
	[ -e "$1" ] || { to_go_back "rm -f '$1'"; return; }
	mkdir -p "$dir/old${1%/*}"
	cp -a --remove-destination "$1" "$dir/old$1"
	to_go_back "cp -a --remove-destination '$dir/old$1' '$1'"
}
# put FILE [MODE]: backs up a file, and replaces it atomically with the input. The mode is for a new file.
put() {
	target=$(readlink -m "$1")
	back_up "$target" </dev/null
	mkdir -p "${target%/*}"
	if [ -e "$target" ]; then cp -a "$target" "$target.new"; else install -m "${2:-644}" /dev/null "$target.new"; fi
	cat >"$target.new"
	sync
	mv "$target.new" "$target"
}
# edit FILE SCRIPT: does that with sed, if the file exists and would change.
edit() {
	[ -f "$1" ] || return 0
	edited=$(sed -E "$2" "$1")
	[ "$edited" = "$(cat "$1")" ] || printf '%s\n' "$edited" | put "$1"
}

unfinished() { [ -d "$dir/unfinished" ]; }

main() {
	[ $# = 0 ] || die "a recipe takes no arguments"
	find_kubelet
	[ "${QUORATE_CHECK:-}" != result ] || { verify; return; }
	check
	[ "${QUORATE_CHECK:-}" != 1 ] || return 0
	mkdir -p "$dir/unfinished"
	chmod 700 "$dir" # backups may hold credentials
	change </dev/null
	sync
	rm -rf "$dir/unfinished"
}
