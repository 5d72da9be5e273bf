package etcd

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/limits"
)

// Status is a member's own report of its state.
type Status struct {
	ID          uint64
	ClusterID   uint64
	Version     string
	Storage     string // its storage version; not reported before etcd 3.6
	Leader      uint64 // 0 if it knows none, which means no quorum
	Learner     bool
	Term        uint64
	Index       uint64 // last entry it has
	Applied     uint64 // last entry it has applied
	DBSize      int64
	DBSizeInUse int64    // 0 before etcd 3.4
	Quota       int64    // the limit for DBSize, in bytes; 0 before etcd 3.6
	Revision    int64    // of the data it has applied
	Alarms      []Alarm  // the active alarms of all members
	Errors      []string // other problems, such as "no leader"
}

// IsLeader reports whether the queried member is the leader.
func (s Status) IsLeader() bool { return s.Leader != 0 && s.Leader == s.ID }

// Status queries the member's state. It needs no quorum.
func (c *Client) Status(ctx context.Context) (s Status, err error) {
	err = c.call(ctx, "read etcd status", func(ctx context.Context) error {
		r, err := c.Etcd.Status(ctx, c.url)
		if err != nil {
			return err
		}
		s = Status{
			ID: r.Header.MemberId, ClusterID: r.Header.ClusterId, Version: r.Version, Storage: r.StorageVersion,
			Leader: r.Leader, Learner: r.IsLearner, Term: r.RaftTerm, Index: r.RaftIndex, Applied: r.RaftAppliedIndex,
			DBSize: r.DbSize, DBSizeInUse: r.DbSizeInUse, Quota: r.DbSizeQuota, Revision: r.Header.Revision,
		}
		for _, e := range r.Errors {
			var a Alarm
			if n, _ := fmt.Sscanf(e, "memberID:%d alarm:%s", &a.Member, &a.Kind); n == 2 {
				s.Alarms = append(s.Alarms, a)
			} else {
				s.Errors = append(s.Errors, e)
			}
		}
		return nil
	})
	if err == nil && !release.EtcdFullStatus.In(s.Version) {
		c.completeStatus(ctx, &s)
	}
	return s, err
}

// Hash is a checksum of a member's keys and values, from its last compaction to a revision.
type Hash struct {
	Sum       uint32
	Compacted int64 // checksums are comparable only if this is equal
}

// Hash makes the member hash its data up to a revision. It reads the whole database, and applies no writes meanwhile.
func (c *Client) Hash(ctx context.Context, revision int64) (h Hash, err error) {
	s, err := c.Status(ctx)
	if err != nil {
		return h, err
	}
	ctx, cancel := limits.With(ctx, limits.EtcdRequest+TimeFor(s.DBSize))
	defer cancel()
	err = c.call(ctx, "hash etcd's data", func(ctx context.Context) error {
		r, err := c.Etcd.HashKV(ctx, c.url, revision)
		if err == nil {
			h = Hash{r.Hash, r.CompactRevision}
		}
		return err
	})
	return h, err
}

// Health returns nil if the member serves a linearizable read, like `etcdctl endpoint health`. Learners do not serve such reads.
func (c *Client) Health(ctx context.Context) error {
	return c.call(ctx, "check etcd's health", func(ctx context.Context) error {
		_, err := c.Etcd.Get(ctx, "health")
		if errors.Is(err, rpctypes.ErrPermissionDenied) {
			return nil // that decision also needed a quorum
		}
		return err
	})
}

// Kinds of alarms.
const (
	NoSpace = "NOSPACE" // the database has reached its quota, so writes fail
	Corrupt = "CORRUPT" // a member's data differs from the others', so reads and writes fail
)

// Alarm is an alarm that a member has raised. It stays active until it is disarmed, even if the cause is gone.
type Alarm struct {
	Member uint64
	Kind   string // NOSPACE | CORRUPT
}

// Alarms returns the active alarms of all members. It needs a quorum.
func (c *Client) Alarms(ctx context.Context) (out []Alarm, err error) {
	err = c.call(ctx, "list alarms", func(ctx context.Context) error {
		r, err := c.Etcd.AlarmList(ctx)
		if err != nil {
			return err
		}
		for _, a := range r.Alarms {
			out = append(out, Alarm{Member: a.MemberID, Kind: a.Alarm.String()})
		}
		return nil
	})
	return out, err
}

// Disarm clears one alarm, if it is active. It needs a quorum.
func (c *Client) Disarm(ctx context.Context, a Alarm) error {
	return c.call(ctx, fmt.Sprintf("disarm %s of member %x", a.Kind, a.Member), func(ctx context.Context) error {
		kind, ok := etcdserverpb.AlarmType_value[a.Kind]
		if !ok || kind == 0 || a.Member == 0 { // zero would mean all of them
			return fmt.Errorf("there is no such alarm")
		}
		_, err := c.Etcd.AlarmDisarm(ctx, &clientv3.AlarmMember{MemberID: a.Member, Alarm: etcdserverpb.AlarmType(kind)})
		return err
	})
}

// Compact discards the history before the current revision, and returns that revision once the space can be reused.
func (c *Client) Compact(ctx context.Context) (revision int64, err error) {
	err = c.call(ctx, "compact", func(ctx context.Context) error {
		r, err := c.Etcd.Get(ctx, "health")
		if err != nil {
			return err
		}
		revision = r.Header.Revision
		_, err = c.Etcd.Compact(ctx, revision, clientv3.WithCompactPhysical())
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil
		}
		return err
	})
	return revision, err
}

// Defragment returns the space of deleted entries to the file system. The member does not respond meanwhile, for about a second
// per 100 MB, so never defragment two at once. It has no deadline other than the context's.
func (c *Client) Defragment(ctx context.Context) error {
	_, err := c.Etcd.Defragment(ctx, c.url)
	return c.explain("defragment", err)
}

// Snapshot writes the member's database to w and returns its size. It verifies the SHA-256 that etcd appends; after an error, w
// does not hold a valid snapshot. It has no deadline other than the context's.
func (c *Client) Snapshot(ctx context.Context, w io.Writer) (int64, error) {
	n, err := c.snapshot(ctx, w)
	return n, c.explain("take a snapshot", err)
}

func (c *Client) snapshot(ctx context.Context, w io.Writer) (int64, error) {
	r, err := c.Etcd.SnapshotWithVersion(ctx)
	if err != nil {
		return 0, err
	}
	defer r.Snapshot.Close()
	var check TrailingSum
	n, err := io.Copy(io.MultiWriter(w, &check), r.Snapshot)
	if err != nil {
		return n, err
	}
	if n%512 != sha256.Size { // the database is whole pages, followed by the checksum
		return n, fmt.Errorf("the snapshot was truncated after %d bytes: take it again", n)
	}
	return n, check.Err()
}

// TrailingSum hashes all but the last 32 bytes written, and compares the hash with those.
type TrailingSum struct {
	body []byte // the last bytes written, which may be the checksum
	hash hash.Hash
}

func (t *TrailingSum) Write(p []byte) (int, error) {
	if t.hash == nil {
		t.hash = sha256.New()
	}
	t.body = append(t.body, p...)
	if cut := len(t.body) - sha256.Size; cut > 0 {
		t.hash.Write(t.body[:cut])
		t.body = slices.Clone(t.body[cut:])
	}
	return len(p), nil
}

func (t *TrailingSum) Err() error {
	if t.hash == nil || !bytes.Equal(t.hash.Sum(nil), t.body) {
		return errors.New("the snapshot does not match its own checksum: take it again")
	}
	return nil
}
