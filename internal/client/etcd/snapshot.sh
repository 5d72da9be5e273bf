# Snapshots on a host, by its layout and $at_etcd. Arguments: able | save | check | list, then the verb's own.
# A snapshot is told in two lines: "<bytes> <unix time> <keys: yes|no>
# <ok|bad|unread> <path>", then what etcdutl knows of it as JSON, or what is wrong.
set -u
umask 077
export NO_PROXY='*' no_proxy='*' # etcd is asked on its own host
verb=$1
shift

# place PROGRAM: where one of etcd's tools is. Where others have installed etcd, they are in its container, beside it, brought by quorate,
# or on the path, and etcdutl may be nowhere.
find_tool() {
	for d in $AT_BIN $beside $AT_TOOLS; do [ ! -x "$d/$1" ] || { echo "$d/$1"; return; }; done
	command -v "$1"
}
beside=
[ -x $AT_BIN/etcdutl ] || for p in $(own_pids etcd); do
	d=$(readlink "/proc/$p/exe") && beside="$beside /proc/$p/root${d%/*} /proc/$p/root/usr/local/bin"
done
ctl=$(find_tool etcdctl) utl=$(find_tool etcdutl)

# The reading must not be in etcd's way.
gently() {
	if command -v ionice >/dev/null 2>&1; then ionice -c 3 nice -n 19 "$@"; else nice -n 19 "$@"; fi
}

# sound prints what etcdutl knows of a file, or says on stderr why it is none.
# etcd ends a snapshot with the SHA-256 of what stands before; etcdutl reads
# the database, but not that sum. Before etcd 3.5 etcdctl did that; where neither can, the sum suffices.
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
	if ! "$utl" version >/dev/null 2>&1; then # one that does not run says nothing about the file
		out=$(gently env ETCDCTL_API=3 "$ctl" snapshot status "$1" -w json 2>/dev/null | grep '^{.*"totalKey"' | tail -n 1)
		echo "${out:-{\}}"
		return
	fi
	out=$(gently "$utl" snapshot status "$1" -w json 2>&1) || {
		echo "etcdutl cannot read it: $(printf '%s\n' "$out" | grep -v '^{' | tail -n 1)" >&2
		return 1
	}
	printf '%s\n' "$out" | tail -n 1
}

# tell FILE VERDICT TEXT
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
	rm -f -- "$1"/[0-9]*T[0-9]*Z*.db.part # of one that was cut short: only one runs at a time
	# On etcd's own disk it must leave etcd room to write.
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
	if ! err=$(paced "$f.part" "$ctl" --endpoints="https://$at_etcd:$PORT_ETCD_CLIENT" --cacert="$AT_ETCD_CA_CERT" --cert="$AT_ETCD_CLIENT_CERT" --key="$AT_ETCD_CLIENT_KEY" snapshot save "$f" 2>&1 >/dev/null); then
		printf '%s\n' "$err" | grep -v '^{' | sed 's/^Error: //' | grep . >&2 || echo "etcdctl failed without an error message" >&2
		exit 1
	fi
	output=$(verify "$f") || exit 1
	sync -- "$f" "$1" || exit 1
	trap - EXIT
	report "$f" ok "$output"
	# Only what bears our names is rotated.
	ls -1t -- "$1"/[0-9]*T[0-9]*Z*.db | tail -n +$(($2 + 1)) | while IFS= read -r old; do rm -f -- "$old" "$old.keys.tar"; done
}

# list DIR READ(yes|no)
list() {
	for f in "$1"/*.db; do
		[ -f "$f" ] || continue
		if [ "$2" = yes ]; then check "$f"; else report "$f" unread -; fi
	done
}

"$verb" "$@"
