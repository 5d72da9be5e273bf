package etcd

import (
	"crypto/sha1"
	"encoding/binary"
	"slices"
)

// NewClusterID returns the hexadecimal ID that a new cluster with these peer URLs will get. etcd derives each member ID from the
// peer URL and initial-cluster-token, and the cluster ID from those (go.etcd.io/etcd/server/v3/etcdserver/api/membership:
// computeMemberID, RaftCluster.genID). Later membership changes do not affect it.
func NewClusterID(token string, peerURLs ...string) string {
	var ids []uint64
	for _, link := range peerURLs {
		sum := sha1.Sum([]byte(link + token))
		ids = append(ids, binary.BigEndian.Uint64(sum[:8]))
	}
	slices.Sort(ids)
	var all []byte
	for _, id := range ids {
		all = binary.BigEndian.AppendUint64(all, id)
	}
	sum := sha1.Sum(all)
	return HexCluster(binary.BigEndian.Uint64(sum[:8]))
}
