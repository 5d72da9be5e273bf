package backup_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/testenv"
)

const (
	segmentTime = 15 * time.Second
	perSnapshot = int(6 * time.Hour / segmentTime)
	inYear      = 365 * 4 * perSnapshot
	// oldSegment is half a year ago. Like the last segment, it is about six hours from its snapshot.
	oldSegment = inYear/2 - 2
)

// year is a year of backups, in which segment i has revision i+100. All keys and snapshots have signed manifests. Only the snapshots and
// segments that lead to the last segment and to oldSegment have content; the other segments are only names.
type year struct {
	store.Store // only for Put
	identity    []byte
	start       time.Time
	objects     map[string][]byte
	names       []string // of the keys and snapshots, sorted
	segments    map[int]string
}

func (y *year) Put(_ context.Context, name string, data []byte) error {
	y.objects[name] = bytes.Clone(data)
	return nil
}

func (y *year) timeOf(segment int) time.Time {
	return y.start.Add(time.Duration(segment) * segmentTime)
}

func revisionOf(segment int) int64 { return int64(segment) + 100 }

func newYear(b *testing.B) *year {
	y := &year{start: time.Now().UTC().Truncate(time.Second).AddDate(0, 0, -365), objects: map[string][]byte{}, segments: map[int]string{}}
	c := archivetest.New(b, "prod", y)
	y.identity = c.Identity
	api, member, tar := c.Writer(b, archive.Keys), c.Writer(b, archive.Snapshot), keysTar(c, "# new")
	snapshotAt, compressor := snapshots(b), testenv.Must(zstd.NewWriter(nil))
	for i := 0; i < inYear; i += perSnapshot {
		m := archive.Manifest{Kind: archive.Snapshot, Cluster: c.Name, Host: "cp1", EtcdClusterID: 1, Time: y.timeOf(i),
			Revision: revisionOf(i - 1)}
		var content []byte
		if last := i + perSnapshot - 1; last == oldSegment+1 || last == inYear-1 {
			content = snapshotAt(m.Revision)
			for s := i - 1; s <= last; s++ {
				y.segments[s] = testenv.Must(member.Write(b.Context(), archive.Manifest{Kind: archive.Segment, Cluster: c.Name, EtcdClusterID: 1,
					FirstRevision: revisionOf(s), Revision: revisionOf(s), FirstTime: y.timeOf(s), Time: y.timeOf(s + 1)},
					bytes.NewReader(compressor.EncodeAll(y.segment(s), nil)))).Name
			}
		}
		testenv.Must(member.Write(b.Context(), m, bytes.NewReader(content)))
		m.Kind, m.Generation = archive.Keys, new(files.Collect(c.Keys, layout.Systemd()).Generation())
		m.NameCAs(c.Keys)
		for _, m.Host = range []string{"cp1", "cp2", "cp3"} {
			testenv.Must(api.Write(b.Context(), m, bytes.NewReader(tar)))
		}
	}
	for name := range y.objects {
		if !strings.HasPrefix(name, archive.Segment.Prefix()) {
			y.names = append(y.names, name)
		}
	}
	slices.Sort(y.names)
	return y
}

// created returns the key that a revision creates.
func created(revision int64) *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: fmt.Append(nil, "/", revision), CreateRevision: revision, ModRevision: revision, Version: 1}
}

// snapshots returns a function that makes a snapshot with only the key of one revision.
func snapshots(b *testing.B) func(revision int64) []byte {
	c := testenv.Must(startEtcd(b)(b.Context()))
	defer c.Etcd.Close()
	empty := readAll(testenv.Must(c.Etcd.Snapshot(b.Context())))
	return func(revision int64) []byte {
		file := testenv.WriteFile(b, b.TempDir()+"/db", empty[:len(empty)-sha256.Size], 0o600)
		db := testenv.Must(bbolt.Open(file, 0o600, nil))
		testenv.Check(b, db.Update(func(tx *bbolt.Tx) error {
			at := binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), 0)
			return tx.Bucket([]byte("key")).Put(at, testenv.Must(proto.Marshal(created(revision))))
		}), db.Close())
		data := testenv.ReadFile(b, file)
		sum := sha256.Sum256(data)
		return append(data, sum[:]...)
	}
}

// segment returns a segment that creates one key, in the format of docs/backup-reference.md before compression.
func (y *year) segment(i int) []byte {
	out, revision, at := []byte("quorate history 1\n"), revisionOf(i), y.timeOf(i+1).UnixMilli()
	record := func(kind byte, data []byte) {
		out = append(binary.AppendUvarint(append(out, kind), uint64(len(data))), data...)
	}
	before := func(i int) []byte {
		return testenv.Must(json.Marshal(map[string]any{"timeline": "1", "revision": revisionOf(i - 1), "seen": y.timeOf(i),
			"current": y.timeOf(i)}))
	}
	event := mvccpb.Event{Kv: created(revision)}
	record('s', before(i))
	record('r', binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(nil, revision), at), at))
	record('e', append(binary.AppendVarint(nil, 0), testenv.Must(proto.Marshal(&event))...))
	record('z', before(i+1))
	return out
}

func (y *year) count() int { return len(y.names) + 2*inYear }

// name returns the name of the nth object, in the order of a listing.
func (y *year) name(n int) string {
	keys := len(y.names) * 3 / 4
	if n < keys {
		return y.names[n]
	} else if n >= keys+2*inYear {
		return y.names[n-2*inYear]
	}
	const stamp = "20060102T150405.000Z"
	i := (n - keys) / 2
	name, has := y.segments[i]
	if !has {
		name = fmt.Sprintf("segments/prod/%s_1_%d_%[2]d_%s_00000000", y.timeOf(i+1).Format(stamp), revisionOf(i), y.timeOf(i).Format(stamp))
	}
	return name + []string{".00001.zst.age", archive.ManifestSuffix}[(n-keys)%2]
}
