package etcd

import (
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
)

// Recovery is the record that the survivor keeps, from before the first change until all reachable members have rejoined. It has
// everything that a second run needs to reach the same result.
type Recovery struct {
	ID         string   `json:"id"`                 // of the new etcd cluster, in hexadecimal
	Token      string   `json:"token"`              // unique, because the ID is derived from it
	From       string   `json:"from,omitempty"`     // the snapshot as given, or "" for the survivor's own data
	Snapshot   string   `json:"snapshot,omitempty"` // SHA-256 of that
	Bump       int64    `json:"bump"`               // the amount added to revisions
	Supersedes []string `json:"supersedes"`         // IDs of the clusters that it replaces
	Outside    []string `json:"outside"`            // addresses that are blocked from the new etcd
	Host       string   `json:"host"`               // the survivor
	Signature  []byte   `json:"signature"`          // of the other fields, by the etcd CA

	// For a restore onto new hosts: their names, and whether the lost hosts were removed from the restored data.
	NewHosts []string `json:"newHosts,omitempty"`
	Pruned   bool     `json:"pruned,omitempty"`

	// The records of the first release lack the following. They must stay omitempty, or those signatures would not verify.
	Revision int64  `json:"revision,omitempty"` // of the snapshot
	Location string `json:"location,omitempty"` // of the backup that From names
	// Moved has the previous addresses that the snapshot holds for control plane nodes, by host.
	Moved map[string]string `json:"moved,omitempty"`
}

// signed returns the signed message.
func (r Recovery) signed() []byte {
	r.Signature = nil
	text, err := json.Marshal(r)
	if err != nil {
		panic("cannot encode a recovery record: " + err.Error())
	}
	return append([]byte("quorate: recovery of etcd "), text...)
}

// Sign signs the record for a host.
func (r Recovery) Sign(ca pki.Signer, host string) (Recovery, error) {
	r.Host = host
	var err error
	r.Signature, err = ca.Sign(r.signed())
	return r, err
}

// IsSigned reports whether the etcd CA, in PEM, has signed the record for that host.
func (r Recovery) IsSigned(ca []byte, host string) bool {
	return r.Host == host && pki.HasSigned(ca, r.signed(), r.Signature)
}

// bump is added to the highest known revision in a recovery. It exceeds anything that unreachable hosts can have written since.
const bump = 1_000_000_000

// NewRecovery creates the record for a survivor with the given peer URL. behind is how far its revision is below the highest known
// one.
func NewRecovery(cluster, peerURL string, behind int64) Recovery {
	token := cluster + "-" + strings.ToLower(rand.Text())
	return Recovery{ID: NewClusterID(token, peerURL), Token: token, Bump: bump + max(0, behind)}
}

// ParseRecovery reads a record.
func ParseRecovery(text []byte) (r Recovery, err error) {
	err = json.Unmarshal(text, &r)
	return r, err
}

// InheritedAlarms returns the alarms of other members. While a recovered member is the only one, they have come with its data.
func (s Status) InheritedAlarms() []Alarm {
	return lists.Where(s.Alarms, func(a Alarm) bool { return a.Member != s.ID })
}

// IsCorrupt reports whether the member itself has the CORRUPT alarm.
func (s Status) IsCorrupt() bool {
	return slices.Contains(s.Alarms, Alarm{Member: s.ID, Kind: Corrupt})
}

// HasCorruptAlarm reports whether any member had the CORRUPT alarm when the database was saved.
func (d *Database) HasCorruptAlarm() (found bool, err error) {
	err = d.Each("alarm", func(key, _ []byte) error {
		var a etcdserverpb.AlarmMember
		found = found || proto.Unmarshal(key, &a) == nil && a.Alarm == etcdserverpb.AlarmType_CORRUPT
		return nil
	})
	return found, err
}
