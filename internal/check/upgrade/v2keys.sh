# Searches etcd's newest Raft snapshot for v2 keys. It contains the v2 store as JSON, with users' keys below /1.
for f in $AT_ETCD_DATA/member/snap/*.snap; do :; done
! grep -qsaF '"Path":"/1/' "$f" || echo v2
# A write since then is in the Raft log, as a request whose method and path are adjacent fields.
! LC_ALL=C grep -qsaP '\x12(\x03PUT|\x04POST)\x1a.{1,2}/1/' $AT_ETCD_LOG/*.wal || echo v2-writes
