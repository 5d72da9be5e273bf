package history

import (
	"bytes"
	"encoding/binary"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

const (
	// timerPrefix holds the maintenance timer's lock and schedule, which must not return with old data.
	timerPrefix = "/quorate/keep/"
	// unknownTTL is given, in seconds, to a lease that had already expired when the recorder queried it.
	unknownTTL = 60
)

// expiring are the directories, under any --etcd-prefix, in which kube-apiserver attaches leases: Events, and the addresses of the
// running API servers.
var expiring = [][]byte{[]byte("/events/"), []byte("/masterleases/"), []byte("/peerserverleases/")}

// dropped reports whether a key is recorded without its value, and left out of a replay. Other keys with a lease are kept.
func dropped(kv *mvccpb.KeyValue) bool {
	if kv.Lease != 0 {
		for _, dir := range expiring {
			if bytes.Contains(kv.Key, dir) {
				return true
			}
		}
	}
	return bytes.HasPrefix(kv.Key, []byte(timerPrefix))
}

func leaseKey(id int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(id)) }

// leaseValue encodes an entry of etcd's lease bucket: a protobuf message with the ID in field 1 and the TTL in field 2.
func leaseValue(id, ttl int64) []byte {
	return binary.AppendUvarint(append(binary.AppendUvarint([]byte{1 << 3}, uint64(id)), 2<<3), uint64(ttl))
}
