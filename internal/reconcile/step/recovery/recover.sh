# Recovers etcd's data on a host. $1: one of the functions below; the rest: its arguments. Each can be repeated after any interruption.
set -eu
umask 077
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
export ETCDCTL_API=3 # not the default before etcd 3.4
[ "$(uname -m)" != aarch64 ] || export ETCD_UNSUPPORTED_ARCH=arm64 # etcd before 3.5 exits without it
bin=$AT_BIN data=$AT_ETCD_DATA record=$AT_RECOVERY copy=$AT_RESTORE
[ -x $bin/etcdutl ] || bin=$AT_TOOLS
old=$data/.quorate-old new=$data/.quorate-new staged=$data/.quorate-recovery
old_log=$AT_ETCD_LOG/.quorate-old # only if --wal-dir is set

die() {
	echo "$1" >&2
	exit 1
}

# last FILE: prints the last line that is not a JSON log entry.
last() { grep -v '^{' "$1" | tail -n 1; }

# flush DIR: syncs its file system or, before coreutils 8.24, all of them.
flush() { case $(sync --help) in *--file-system*) sync -f "$1" ;; *) sync ;; esac; }

# etcd_stopped: exits unless etcd is stopped. The planner counts a crash-looping unit as stopped, so that is stopped here.
etcd_stopped() {
	state=$(service_state "$UNIT_ETCD")
	if [ "$state" = activating ] && ! systemctl show "$UNIT_ETCD.service" | grep -qx NRestarts=0; then
		systemctl stop "$UNIT_ETCD.service"
		state=$(service_state "$UNIT_ETCD")
	fi
	case $state in inactive | failed | unknown) ;; *) die "etcd is running here ($state)" ;; esac
}

separate_log() { [ "$AT_ETCD_LOG" != $data/member/wal ]; }

# require_space DIR BYTES
require_space() {
	free=$(df -Pk -- "$1" | awk 'NR == 2 { print $4 }')
	[ "$free" -gt $(($2 / 1024 + 65536)) ] || die "$1 has $((free / 1024)) MiB free, and $(($2 / 1048576 + 64)) MiB are needed"
}

# runs BINARY ARGUMENT: exits if the binary does not run, so that a broken binary is not mistaken for damaged data.
runs() {
	"$bin/$1" "$2" >/dev/null 2>&1 && return
	status=$?
	die "$(readlink -m "$bin/$1") does not run (exit status $status); install it again from etcd's release, then run the same command again"
}

# choose: records the recovery on stdin.
choose() {
	(umask 022 && mkdir -p "${record%/*}") # load balancers read their configuration there
	rm -f $record.new # it may be a symlink
	cat >$record.new
	sync $record.new
	mv -T $record.new $record
	sync "${record%/*}"
}

# drop: cleans up after a recovery that has finished or was abandoned.
drop() {
	rm -rf $staged-* $new $copy $copy.kubeadm
	rm -f $record
}

# revision FILE: prints the revision of a database that is not in use.
revision() { $bin/etcdutl snapshot status "$1" -w json 2>/dev/null | sed -n 's/.*"revision":\([0-9]*\).*/\1/p'; }

# replay NAME OUT: saves a snapshot of this member's data with its WAL replayed, and prints "snapshot". It runs a temporary single-member
# etcd on a copy, on loopback, because a member that restarts without quorum serves no snapshot (embed/serve.go: ReadyNotify). If that
# fails, it copies the database without the WAL, and prints "bare".
replay() {
	[ -f $data/member/snap/db ] || die "there is no etcd data in $data"
	require_space $data $(($(du -sbc $data/member $AT_ETCD_LOG/ 2>/dev/null | tail -n 1 | cut -f 1) * 2))
	rm -rf $new
	mkdir -p $new "${2%/*}"
	rm -f "$2"
	set -- "$1" "$2" $AT_ETCD_LOG/*.wal
	if [ ! -f "$3" ]; then # without a WAL, etcd would bootstrap an empty cluster
		cp $data/member/snap/db "$2"
		echo bare
		return
	fi
	cp -a $data/member $new/
	if separate_log; then
		rm -rf $new/member/wal
		mkdir $new/member/wal
		cp $AT_ETCD_LOG/*.wal $new/member/wal/ || die "etcd's write-ahead log cannot be copied to $new"
	fi
	tls="--cert-file=$SERVER_CERT --key-file=$SERVER_KEY --client-cert-auth --trusted-ca-file=$AT_ETCD_CA_CERT
		--peer-cert-file=$PEER_CERT --peer-key-file=$PEER_KEY --peer-client-cert-auth --peer-trusted-ca-file=$AT_ETCD_CA_CERT"
	ctl="$bin/etcdctl --endpoints=$SCHEME_ETCD://$IP_LOOPBACK:23790 --cacert=$AT_ETCD_CA_CERT --cert=$CLIENT_CERT --key=$CLIENT_KEY
		--insecure-skip-tls-verify" # the server is started here, and an adopted certificate need not name loopback
	[ $SCHEME_ETCD = https ] || tls= ctl=${ctl%% --cacert*}
	$bin/etcd --name "$1" --data-dir $new --force-new-cluster --listen-client-urls $SCHEME_ETCD://$IP_LOOPBACK:23790 --advertise-client-urls $SCHEME_ETCD://$IP_LOOPBACK:23790 \
		--listen-peer-urls $SCHEME_ETCD://$IP_LOOPBACK:23800 --initial-advertise-peer-urls $SCHEME_ETCD://$IP_LOOPBACK:23800 --initial-cluster "$1=$SCHEME_ETCD://$IP_LOOPBACK:23800" \
		--quota-backend-bytes 8589934592 $tls >$new/log 2>&1 &
	pid=$! up=yes left=$((120 + $(stat -c %s $data/member/snap/db) / 4194304)) # a large database takes longer to open
	# An alarm fails the health check. Listing the alarms goes through the log too.
	until $ctl endpoint health >/dev/null 2>&1 || { kill -0 $pid && $ctl --command-timeout=1s alarm list; } >/dev/null 2>&1; do
		left=$((left - 1))
		if ! kill -0 $pid 2>/dev/null || [ $left -lt 0 ]; then up= && break; fi
		sleep 0.5
	done
	# Without a server, etcdctl snapshot save would wait for ever.
	if [ -n "$up" ] && $ctl snapshot save "$2" >/dev/null 2>&1 && [ "$(revision "$2")" -ge "$(revision $data/member/snap/db)" ]; then echo snapshot; else
		rm -f "$2"
		cp $data/member/snap/db "$2"
		echo bare
	fi
	kill -9 $pid 2>/dev/null || true
	wait $pid 2>/dev/null || true
	rm -rf $new
}

# stage ID NAME PEER TOKEN BUMP [FILE SHA256]: builds the data of a new single-member cluster next to the current data, from a snapshot or
# else from that data. BUMP is added to the revision. Prints "bare" if the WAL could not be replayed.
stage() {
	id=$1 name=$2 peer=$3 token=$4 by=$5 skip=
	runs etcdutl version
	if [ $# -gt 5 ]; then
		from=$6
		[ "$(sha256sum <"$from" | cut -c 1-64)" = "$7" ] || die "$from is not the snapshot that was chosen"
	else
		etcd_stopped
		runs etcd --version
		runs etcdctl version
		from=$copy
		how=$(replay "$name" $copy) || { rm -rf $new $copy; exit 1; }
		[ "$how" = snapshot ] || { skip=--skip-hash-check && echo bare; }
	fi
	if [ -n "$skip" ] && ! output=$($bin/etcdutl snapshot status "$from" 2>&1); then
		die "etcd's database is damaged, so restore a snapshot with quorate etcd restore: $(echo "$output" | grep -v '^{' | head -n 1)"
	fi
	mkdir -p $data
	rm -rf $new $staged-* # first, to free the space of an earlier attempt
	require_space $data $(($(stat -c %s "$from") * 2))
	mkdir $new
	$bin/etcdutl snapshot restore "$from" --data-dir $new/data --name "$name" --initial-cluster "$name=$peer" --initial-advertise-peer-urls "$peer" \
		--initial-cluster-token "$token" --bump-revision "$by" --mark-compacted $skip >$new/log 2>&1 || die "etcdutl cannot restore $from: $(last $new/log)"
	flush $data
	touch $new/data
	mv $new/data "$staged-$id"
	flush $data
	rm -rf $new $copy
}

# move_log FROM TO
move_log() { for f in "$1"/*.wal; do [ ! -f "$f" ] || { mkdir -p "$2" && mv --backup=numbered "$f" "$2/"; } || exit 1; done; }

# place_log DIR: moves the staged write-ahead log to the directory that etcd's --wal-dir names, which may be on another disk.
# The log of the replaced data waits beside it for keep. Any other is backed up.
place_log() {
	separate_log && [ -d "$1/member/wal" ] || return 0
	if [ -d $old/member ] && [ ! -d $old_log ]; then
		mkdir -p $old_log.part
		move_log $AT_ETCD_LOG $old_log.part
		mv $old_log.part $old_log
	fi
	move_log $AT_ETCD_LOG "$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)$AT_ETCD_LOG"
	mkdir -p $AT_ETCD_LOG
	chown --reference="$1/member" $AT_ETCD_LOG/
	cp -p "$1"/member/wal/*.wal $AT_ETCD_LOG/
	flush $AT_ETCD_LOG
	mv "$1/member/wal" "$1/wal"
}

# hand_over DIR: gives it to the user that etcd runs as: its unit's, or else the owner of the data directory.
hand_over() {
	user=$(systemctl show -p User "$UNIT_ETCD.service" 2>/dev/null | cut -d= -f2-)
	if [ "${user:-root}" != root ] && id -- "$user" >/dev/null 2>&1; then chown -- "$user:$(id -g -- "$user")" $data/; fi
	chown -R --reference=$data/ "$1"
}

# guard_unit: keeps an adopted unit from bootstrapping an empty cluster, should the host reboot in the middle of a swap.
guard_unit() {
	[ -n "${GUARD:-}" ] || return 0
	(umask 022 && mkdir -p "${GUARD%/*}" && printf '[Unit]\nConditionPathExists=%s\n' $data/member >"$GUARD")
	flush "$GUARD"
}

# swap ID: replaces etcd's data with the staged data.
swap() {
	grep -q "\"id\":\"$1\"" $record || die "another recovery is recorded here"
	etcd_stopped
	[ -d "$staged-$1/member" ] || exit 0
	hand_over "$staged-$1/member"
	if separate_log && [ -d $AT_ETCD_LOG ]; then require_space $AT_ETCD_LOG 67108864; fi
	if [ -d $data/member ]; then
		[ ! -d $old/member ] || die "$old holds older data; move it away first"
		guard_unit
		mkdir -p $old
		mv $data/member $old/member
		flush $data
	fi
	install -D -m 0644 /dev/null $AT_BOOTSTRAPPED
	place_log "$staged-$1"
	mv "$staged-$1/member" $data/member
	flush $data
	rm -rf "$staged-$1"
}

# keep: moves the data that swap has replaced to a backup directory, and prints its path.
keep() {
	[ -d $old/member ] || return 0
	k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ) n=1
	at=$k
	while [ -e "$at$data/member" ]; do n=$((n + 1)) at=$k-$n; done
	mkdir -p "$at$data"
	move_log $old_log "$at$AT_ETCD_LOG"
	[ ! -d $old_log ] || rmdir $old_log
	mv $old/member "$at$data/"
	rmdir $old
	echo "$at$data"
}

"$@"
