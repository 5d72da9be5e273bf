// Package archive defines the format of backups in a location. An archive holds a snapshot, the keys or a segment of history. It consists
// of parts, each compressed with zstd and then encrypted with age, and a signed manifest, which is written last. docs/backup-reference.md
// describes the format for users.
package archive

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/pki"
)

// Format is the version of the format that this package writes and reads.
const Format = 1

// Kind says what an archive holds.
type Kind string

// The kinds of archives.
const (
	Snapshot Kind = "snapshot" // a plain etcd snapshot; signed by an etcd member
	Keys     Kind = "keys"     // a tar file of package files; signed by an API server
	Segment  Kind = "segment"  // a segment of package history; signed by an etcd member
)

// Prefix returns the start of the names of all archives of a kind.
func (k Kind) Prefix() string {
	if k == Keys {
		return "keys/"
	}
	return string(k) + "s/"
}

// NameAt returns a text that sorts between the names of a cluster's archives from before a time and those from after it.
func (k Kind) NameAt(cluster string, t time.Time) string {
	return k.Prefix() + cluster + "/" + strings.TrimSuffix(t.UTC().Format(stamp), "Z")
}

// Manifest describes an archive. It is not encrypted, so it must hold no secret.
type Manifest struct {
	Kind    Kind   `json:"kind"`
	Cluster string `json:"cluster"` // its name
	Host    string `json:"host"`    // the one that wrote the archive
	// Time is when the snapshot was taken, the keys were collected, or the segment ends.
	Time time.Time `json:"time"`
	// EtcdClusterID changes with every recovery. Snapshots and segments need it. Keys have the last one that their host saw.
	EtcdClusterID uint64 `json:"etcdClusterID,string,omitempty"`
	// Timeline is that of a segment. By default it is EtcdClusterID in hexadecimal.
	Timeline string `json:"timeline,omitempty"`
	// Revision is that of a snapshot, the last of a segment, or for keys the last that their host saw. Earlier releases labelled some
	// snapshots with a lower revision than their file has.
	Revision int64 `json:"revision,omitempty"`
	// FirstRevision and FirstTime say where a segment starts.
	FirstRevision int64     `json:"firstRevision,omitempty"`
	FirstTime     time.Time `json:"firstTime,omitzero"`
	// Members are those of etcd, which a restore fences. Set them at least for snapshots.
	Members  []Member `json:"members,omitempty"`
	Versions Versions `json:"versions,omitzero"`
	// EtcdCA is etcd's CA in PEM, with those that it has replaced. Keys need it: it says who may sign the cluster's snapshots and segments.
	EtcdCA string `json:"etcdCA,omitempty"`
	// TrustedCAs and RetiredCAs are the hashes of the cluster's CAs, once that has been rotated. Only keys have them.
	TrustedCAs []string `json:"trustedCAs,omitempty"`
	RetiredCAs []string `json:"retiredCAs,omitempty"`
	// Generation is that of the keys (see files.Bundle.Generation). Keys from earlier releases lack it.
	Generation *int `json:"generation,omitempty"`
	// Missing names what a restore needs and the keys do not include, such as a KMS.
	Missing []string `json:"missing,omitempty"`

	// Writer sets the remaining fields.
	Format     int      `json:"format"`
	Name       string   `json:"name"`
	Size       int64    `json:"size"` // of the plain content
	Recipients []string `json:"recipients"`
	Parts      []Part   `json:"parts"`
}

// NameCAs sets the fields that keys need from the cluster's CAs.
func (m *Manifest) NameCAs(keys pki.Shared) {
	m.EtcdCA = string(keys.EtcdCA.Known())
	if keys.CA.Rotated() {
		m.TrustedCAs, m.RetiredCAs = Hashes(keys.CA.Cert), Hashes(slices.Concat(keys.CA.Retired()...))
	}
}

// Member is a member of etcd.
type Member struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
}

// Versions are those that were running.
type Versions struct {
	Kubernetes string `json:"kubernetes,omitempty"`
	Etcd       string `json:"etcd,omitempty"`
	Quorate    string `json:"quorate,omitempty"`
}

// Part describes a part as it is stored.
type Part struct {
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// ManifestSuffix follows the name of an archive in the name of its manifest.
const ManifestSuffix = ".json"

// PartName returns the name of the object that holds part i, counted from 0.
func (m Manifest) PartName(i int) string { return fmt.Sprintf("%s.%05d.zst.age", m.Name, i+1) }

const (
	stamp      = "20060102T150405Z"
	exactStamp = "20060102T150405.000Z"
)

// name returns the name of an archive, from which a listing shows what can be restored. The random suffix keeps a repeated upload
// from overwriting the parts of a complete one.
func (m Manifest) name(random string) string {
	about := m.Time.UTC().Format(stamp)
	switch m.Kind {
	case Snapshot:
		about += fmt.Sprintf("_%x_%d", m.EtcdClusterID, m.Revision)
	case Segment:
		about = fmt.Sprintf("%s_%s_%d_%d_%s", m.Time.UTC().Format(exactStamp), m.Timeline, m.Revision, m.FirstRevision,
			m.FirstTime.UTC().Format(exactStamp))
	}
	return m.Kind.Prefix() + m.Cluster + "/" + about + "_" + random
}

var namePattern = regexp.MustCompile(`^(keys|snapshot|segment)s?/([A-Za-z0-9][A-Za-z0-9._-]{0,252})/([0-9TZ.]+)` +
	`(?:_(([0-9a-f]{1,16})(?:-\d{1,19})?)_(\d{1,18})(?:_(\d{1,18})_([0-9TZ.]+))?)?_([0-9a-f]{8})$`)

// ParseName returns what the name of an archive claims. Only its signed manifest can confirm that.
func ParseName(name string) (m Manifest, ok bool) {
	f := namePattern.FindStringSubmatch(name)
	if f == nil {
		return m, false
	}
	m = Manifest{Name: name, Kind: Kind(f[1]), Cluster: f[2], Timeline: f[4]}
	m.Time, _ = time.Parse(stamp, f[3]) // the comparison below catches all errors
	m.EtcdClusterID, _ = strconv.ParseUint(f[5], 16, 64)
	m.Revision, _ = strconv.ParseInt(f[6], 10, 64)
	m.FirstRevision, _ = strconv.ParseInt(f[7], 10, 64)
	m.FirstTime, _ = time.Parse(stamp, f[8])
	return m, m.name(f[9]) == name
}

// named reports whether the manifest's name is valid and agrees with its other fields.
func (m Manifest) named() bool {
	_, ok := ParseName(m.Name)
	return ok && m.name(m.Name[len(m.Name)-8:]) == m.Name
}

var partSuffix = regexp.MustCompile(`\.\d{5,}\.zst\.age$`)

// Owner returns the name of the archive to which an object would belong, and whether the object is its manifest.
func Owner(object string) (name string, isManifest bool) {
	if at := partSuffix.FindStringIndex(object); at != nil {
		return object[:at[0]], false
	}
	return strings.CutSuffix(object, ManifestSuffix)
}
