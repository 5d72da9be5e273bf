# Searches etcd's newest Raft snapshot for v2 keys. It contains the v2 store as JSON, with users' keys below /1.
for f in $AT_ETCD_DATA/member/snap/*.snap; do :; done
! grep -qsaF '"Path":"/1/' "$f" || echo v2
