# Read-only. Describes etcd's data on this host, one fact per line. It reads the database only if etcd is stopped. A running member's
# revision comes from its metrics, which need no quorum.
set -eu
export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
d=$AT_ETCD_DATA/member
[ -d $d ] || d=$AT_ETCD_DATA/.quorate-old/member # a recovery was interrupted while it swapped the data
[ -d $d ] || exit 0
echo "bytes $(stat -c %s $d/snap/db 2>/dev/null || echo 0)"
log=$d/wal
[ $AT_ETCD_LOG = $AT_ETCD_DATA/member/wal ] || log=$AT_ETCD_LOG
[ $d = $AT_ETCD_DATA/member ] || [ ! -d $log/.quorate-old ] || log=$log/.quorate-old
for f in $log/*.wal; do :; done
[ ! -f "$f" ] || echo "log $f"
# The v2 store is not in the database. Users' keys are below /1, in the newest Raft snapshot or in a PUT request in the log.
for f in $d/snap/*.snap; do :; done
if grep -qsaF '"Path":"/1/' "$f" || cat $log/*.wal 2>/dev/null | tr -d '\000' | grep -qa "$(printf '\003PUT\032')./1/"; then echo v2; fi
state=$(service_state "$UNIT_ETCD")
metrics() {
	curl --noproxy '*' -sf -m 5 "http://$IP_ETCD:$PORT_ETCD_METRICS/metrics" || # an adopted unit may have no such port
		curl --noproxy '*' -skf -m 5 --cert "$AT_ETCD_CLIENT_CERT" --key "$AT_ETCD_CLIENT_KEY" "$SCHEME_ETCD://$at_etcd:$PORT_ETCD_CLIENT/metrics" ||
		retry_with_openssl $? 5 "https://$at_etcd:$PORT_ETCD_CLIENT/metrics" "$AT_ETCD_CLIENT_CERT" "$AT_ETCD_CLIENT_KEY"
}
# A manifest does not prove that the pod is running: the kubelet may be down.
[ "$state" != "static pod" ] || metrics >/dev/null || state=inactive
case $state in
inactive | failed | unknown)
	tools=$AT_BIN
	[ -x "$tools/etcdutl" ] || tools=$AT_TOOLS
	if output=$(timeout 120 "$tools/etcdutl" snapshot status $d/snap/db -w json 2>&1); then echo "status $(echo "$output" | tail -n 1)"; else echo "broken $(echo "$output" | grep -v '^{' | tail -n 1)"; fi
	;;
*)
	echo "running $state"
	metrics | sed -n 's/^etcd_debugging_mvcc_current_revision /revision /p'
	;;
esac
