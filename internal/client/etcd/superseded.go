package etcd

import (
	_ "embed"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/pki"
)

//go:embed superseded.sh
var supersededScript string

// RecordSuperseded returns a shell script that atomically adds its arguments to the list of superseded clusters at a path,
// replacing any line for the same cluster. After a recovery or restore, the data has a new cluster ID, and a host that returns
// with data from a listed cluster is no longer a member.
func RecordSuperseded(path string) string {
	return "superseded=" + path + "\n" + supersededScript
}

// LostCluster takes the place of a cluster ID in a restore onto new hosts, because a snapshot does not say which cluster it came
// from. It stands for every cluster that no recovery has created since.
const LostCluster = "lost"

// Superseded is a host's record of an etcd cluster that was replaced.
type Superseded struct {
	ID   string // of the replaced cluster, in hexadecimal
	By   string // the cluster that replaced it
	At   string // when, as RFC 3339 in UTC
	Line string // as stored: both IDs, the time, and a signature by the etcd CA
}

// superseded returns the signed message.
func superseded(old, by, at string) []byte {
	return fmt.Appendf(nil, "quorate: etcd cluster %s is superseded by %s at %s\n", old, by, at)
}

// SignSuperseded creates the record that one cluster has replaced another.
func SignSuperseded(ca pki.Signer, old, by string, at time.Time) (Superseded, error) {
	when := at.UTC().Format(time.RFC3339)
	signature, err := ca.Sign(superseded(old, by, when))
	if err != nil {
		return Superseded{}, fmt.Errorf("record that etcd cluster %s is superseded: %w", old, err)
	}
	return Superseded{old, by, when, strings.Join([]string{old, by, when, base64.StdEncoding.EncodeToString(signature)}, " ")}, nil
}

// ReadSuperseded parses a line of the list. It returns false, and the line must be ignored, unless the etcd CA (in PEM) has signed
// it.
func ReadSuperseded(line string, ca []byte) (Superseded, bool) {
	w := strings.Fields(line)
	if len(w) != 4 {
		return Superseded{}, false
	}
	signature, err := base64.StdEncoding.DecodeString(w[3])
	if err != nil || !pki.HasSigned(ca, superseded(w[0], w[1], w[2]), signature) {
		return Superseded{}, false
	}
	return Superseded{w[0], w[1], w[2], strings.Join(w, " ")}, true
}

// HexCluster formats a cluster ID as etcd's tools do.
func HexCluster(id uint64) string { return fmt.Sprintf("%x", id) }
