# Takes, checks and lists etcd snapshots. Needs the layout's variables and $at_etcd.
# $1: require_etcdctl, save, check or list; the rest: that function's arguments.
# Each snapshot is reported in two lines. The first is "BYTES UNIX_TIME HAS_KEYS(yes|no) ok|bad|unread PATH", and the second is its status
# as JSON, or the error.
set -u
umask 077
export NO_PROXY='*' no_proxy='*' # etcd is on this host
export ETCDCTL_API=3             # not the default before etcd 3.4
verb=$1
shift

# find_tool NAME: prints the path of etcdctl or etcdutl. For an adopted etcd, they may be in its container, next to its binary, in
# quorate's tools directory or on the PATH, and etcdutl may be missing.
find_tool() {
	for d in $AT_BIN $beside $AT_TOOLS; do [ ! -x "$d/$1" ] || { echo "$d/$1"; return; }; done
	command -v "$1"
}
beside=
[ -x $AT_BIN/etcdutl ] || for p in $(own_pids etcd); do
	d=$(readlink "/proc/$p/exe") && beside="$beside /proc/$p/root${d%/*} /proc/$p/root/usr/local/bin"
done
ctl=$(find_tool etcdctl) utl=$(find_tool etcdutl)

# gently COMMAND...: runs a command at the lowest priority, so that it does not slow etcd down.
gently() {
	if command -v ionice >/dev/null 2>&1; then ionice -c 3 nice -n 19 "$@"; else nice -n 19 "$@"; fi
}

# verify FILE: prints a snapshot's status, or explains on stderr why it is invalid. A snapshot ends with the SHA-256 of its content, which
# `etcdutl snapshot status` does not check. Before etcd 3.5, that command was part of etcdctl; if neither works, the checksum suffices.
verify() {
	[ -f "$1" ] || { echo "there is no such file" >&2; return 1; }
	n=$(stat -L -c %s -- "$1") || return 1
	if [ $((n % 512)) -ne 32 ]; then
		echo "it has no trailing checksum: it is truncated, or is not a snapshot taken from etcd" >&2
		return 1
	fi
	actual=$(gently head -c $((n - 32)) -- "$1" | sha256sum | cut -c 1-64) || return 1
	expected=$(tail -c 32 -- "$1" | od -An -v -tx1 | tr -d ' \n') || return 1
	[ "$actual" = "$expected" ] || { echo "it does not match its checksum: it was modified or corrupted after it was taken" >&2; return 1; }
	if ! "$utl" version >/dev/null 2>&1; then # a broken etcdutl does not mean a broken snapshot
		out=$(gently "$ctl" snapshot status "$1" -w json 2>/dev/null | grep '^{.*"totalKey"' | tail -n 1)
		echo "${out:-{\}}"
		return
	fi
	out=$(gently "$utl" snapshot status "$1" -w json 2>&1) || {
		echo "etcdutl cannot read it: $(printf '%s\n' "$out" | grep -v '^{' | tail -n 1)" >&2
		return 1
	}
	printf '%s\n' "$out" | tail -n 1
}

# report FILE VERDICT TEXT
report() {
	keys=no
	[ -f "$1.keys.tar" ] && keys=yes
	printf '%s %s %s %s\n%s\n' "$(stat -L -c '%s %Y' -- "$1" 2>/dev/null || echo 0 0)" $keys "$2" "$1" "$(printf '%s' "$3" | tr '\n' ' ')"
}

check() {
	if output=$(verify "$1" 2>&1); then report "$1" ok "$output"; else report "$1" bad "$output"; fi
}

require_etcdctl() { [ -n "$ctl" ] || { echo "etcdctl was not found next to etcd or on the PATH; install it the same way as etcd" >&2; exit 1; }; }

# paced FILE COMMAND... pauses the command five times a second to flush what it has written to FILE. Flushing a whole database at once
# would block the fsyncs of etcd's log on the same disk for seconds.
paced() {
	written=$1
	shift
	"$@" &
	while sleep 0.2 && kill -STOP $! 2>/dev/null; do
		sync -- "$written" 2>/dev/null
		kill -CONT $! 2>/dev/null
	done
	wait $!
}

# save DIR KEEP SPARE(KiB)
save() {
	require_etcdctl
	(umask 022 && mkdir -p -- "${1%/*}") && mkdir -p -- "$1" || exit 1
	rm -f -- "$1"/[0-9]*T[0-9]*Z*.db.part # left by an interrupted run; only one runs at a time
	# A snapshot on etcd's own disk must leave enough space for etcd.
	if [ "$(stat -c %d -- "$1")" = "$(stat -L -c %d -- "$AT_ETCD_DATA" 2>/dev/null)" ]; then
		need=$(($(stat -c %s -- "$AT_ETCD_DATA/member/snap/db" 2>/dev/null || echo 0) / 1024 + $3))
		free=$(df -Pk -- "$1" | awk 'NR == 2 { print $4 }')
		if [ "$free" -lt "$need" ]; then
			echo "no space left on device: etcd writes to the same disk, a snapshot needs $((need / 1024)) MiB and $((free / 1024)) MiB are free" >&2
			exit 1
		fi
	fi
	time=$(date -u +%Y%m%dT%H%M%SZ)
	f=$1/$time.db n=1
	while [ -e "$f" ]; do n=$((n + 1)) f=$1/$time-$n.db; done
	trap 'rm -f -- "$f" "$f.part"' EXIT
	tls="--cacert=$AT_ETCD_CA_CERT --cert=$AT_ETCD_CLIENT_CERT --key=$AT_ETCD_CLIENT_KEY"
	[ $SCHEME_ETCD = https ] || tls=
	if ! err=$(paced "$f.part" "$ctl" --endpoints="$SCHEME_ETCD://$at_etcd:$PORT_ETCD_CLIENT" $tls snapshot save "$f" 2>&1 >/dev/null); then
		printf '%s\n' "$err" | grep -v '^{' | sed 's/^Error: //' | grep . >&2 || echo "etcdctl failed without an error message" >&2
		exit 1
	fi
	output=$(verify "$f") || exit 1
	sync -- "$f" "$1" || exit 1
	trap - EXIT
	report "$f" ok "$output"
	# Rotate only the files that follow quorate's naming scheme. The new one may look the oldest if the clock was set back.
	ls -1t -- "$1"/*.db | sed -nE '\,/[0-9]{8}T[0-9]{6}Z(-[0-9]+)?\.db$,p' | grep -vxF -- "$f" | tail -n +"$2" |
		while IFS= read -r old; do rm -f -- "$old" "$old.keys.tar"; done
}

# list DIR READ(yes|no)
list() {
	for f in "$1"/*.db; do
		[ -f "$f" ] || continue
		if [ "$2" = yes ]; then check "$f"; else report "$f" unread -; fi
	done
}

"$verb" "$@"
