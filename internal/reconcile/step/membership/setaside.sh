# Stops the given services, moves etcd's data to a backup directory, and prints its new path. Needs service.Script.
k=$AT_KEPT/$(date -u +%Y%m%dT%H%M%SZ)
stop_services "$@"
d=$k$AT_ETCD_DATA; mkdir -p -m 700 "$d"
[ -e $AT_ETCD_DATA/member ] && mv $AT_ETCD_DATA/member "$d/"
for f in $AT_ETCD_LOG/*.wal; do [ ! -f "$f" ] || { mkdir -p "$k$AT_ETCD_LOG" && mv "$f" "$k$AT_ETCD_LOG/"; }; done
install -D -m 0644 /dev/null $AT_BOOTSTRAPPED; echo "$d"
