package etcd

import (
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/util/plain"
)

// damage matches the errors of bbolt and of the write-ahead log that mean corrupt data, up to the end of the message.
var damage = regexp.MustCompile(`(Page expected to be|freepages: failed to get all reachable pages|invalid database|invalid page type|` +
	`invalid freelist page|page \d+ already freed|page \d+: (unreachable unfreed|multiple references|out of bounds)|checksum error|` +
	`file size too small|wal(pb)?: crc mismatch|snap: snapshot file doesn't exist|snapshot file integrity check failed)[^"]{0,200}`)

// Damage returns the part of a fatal message from etcd or etcdutl that shows its data to be corrupt; "" if nothing does.
func Damage(message string) string { return plain.Line(damage.FindString(message)) }

// OfLog reports whether damage concerns the write-ahead log or its snapshots, rather than the database file.
func OfLog(damage string) bool {
	return strings.HasPrefix(damage, "wal") || strings.HasPrefix(damage, "snap:")
}
