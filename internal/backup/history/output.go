package history

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"quorate.dev/quorate/internal/client/etcd"
)

// batchBytes is how much is written in one transaction, which bbolt holds in memory.
const batchBytes = 4 << 20

// copyBuckets writes everything but the keys: the leases that are still in use, no alarms, and the rest as the base has it. The
// result is marked as compacted, because it holds only one version of each key.
func (r *replay) copyBuckets(context.Context) error {
	for _, name := range r.db.Buckets() {
		if name == etcd.KeyBucket {
			continue
		}
		entries := map[string][]byte{}
		if err := r.db.Each(name, func(key, value []byte) error { entries[string(key)] = value; return nil }); err != nil {
			return err
		}
		switch name {
		case "alarm":
			clear(entries)
		case "meta":
			entries["scheduledCompactRev"], entries["finishedCompactRev"] = etcd.RevisionKey(r.Revision, 0), etcd.RevisionKey(r.Revision, 0)
		case "lease":
			used := map[string][]byte{}
			for id, ttl := range r.leases {
				key := string(leaseKey(id))
				if used[key] = entries[key]; used[key] == nil || ttl != 0 {
					used[key] = leaseValue(id, cmp.Or(ttl, unknownTTL))
				}
			}
			entries = used
		}
		err := r.out.switchTo(name)
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			err = cmp.Or(err, r.out.put([]byte(key), entries[key]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// output writes a new database. Each transaction changes a single bucket, because bbolt writes several in random order.
type output struct {
	db            *bbolt.DB
	bucket        string
	batch         [][2][]byte
	bytes         int
	revision, sub int64 // of the last key
}

func newOutput(path string) (*output, error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, PageSize: 4096, FreelistType: bbolt.FreelistArrayType})
	return &output{db: db, bucket: etcd.KeyBucket}, err
}

func (o *output) close() { o.db.Close() }

func (o *output) put(key, value []byte) error {
	o.batch = append(o.batch, [2][]byte{key, value})
	if o.bytes += len(key) + len(value) + 64; o.bytes < batchBytes {
		return nil
	}
	return o.flush()
}

func (o *output) flush() error {
	defer func() { clear(o.batch); o.batch, o.bytes = o.batch[:0], 0 }()
	return o.db.Update(func(tx *bbolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte(o.bucket))
		if err != nil {
			return err
		}
		b.FillPercent = 0.9 // as etcd does, since keys are only appended
		for _, entry := range o.batch {
			if err := b.Put(entry[0], entry[1]); err != nil {
				return err
			}
		}
		return nil
	})
}

func (o *output) switchTo(bucket string) error {
	err := o.flush()
	o.bucket = bucket
	return err
}

// putKey appends a key. Keys must come in the order of their revisions.
func (o *output) putKey(kv *mvccpb.KeyValue) error {
	if o.sub++; kv.ModRevision != o.revision {
		o.revision, o.sub = kv.ModRevision, 0
	}
	value, err := proto.Marshal(kv)
	if err != nil {
		return err
	}
	return o.put(etcd.RevisionKey(o.revision, o.sub), value)
}

// reach adds a tombstone if no key has the final revision, because etcdutl takes a snapshot's revision from its last entry.
func (o *output) reach(revision int64) error {
	if o.revision == revision || revision == 1 {
		return nil
	}
	value, err := proto.Marshal(&mvccpb.KeyValue{Key: []byte(timerPrefix + "replay")})
	if err != nil {
		return err
	}
	return o.put(append(etcd.RevisionKey(revision, 0), 't'), value)
}

// finish turns the database into a snapshot, and moves it to its place.
func (o *output) finish(file string, modified time.Time) error {
	path, size := o.db.Path(), int64(0)
	if err := errors.Join(o.flush(), o.db.View(func(tx *bbolt.Tx) error { size = tx.Size(); return nil }), o.db.Close()); err != nil {
		return err
	}
	if err := os.Truncate(path, size); err != nil {
		return err
	}
	if err := cmp.Or(etcd.AppendChecksum(path), os.Chtimes(path, modified, modified)); err != nil {
		return err
	}
	return os.Rename(path, file)
}
