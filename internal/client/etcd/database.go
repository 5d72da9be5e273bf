package etcd

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// KeyBucket holds every version of every key that was not compacted, by revision.
const KeyBucket = "key"

// A key in KeyBucket is the revision, an underscore and the position in the transaction. That of a deletion ends with a "t".
const revisionKeySize = 17

// RevisionKey returns the key in KeyBucket for the change number sub of the transaction at a revision.
func RevisionKey(revision, sub int64) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), uint64(sub))
}

func revisionOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key)) }

// Database is a snapshot or a member's database file, read without etcd. It holds only a few pages in memory.
type Database struct {
	Revision int64 // at which etcd would continue
	Size     int64 // of the pages in use; a member's file is larger

	file    *os.File
	pages   pages
	buckets map[string][]byte
}

// OpenDatabase opens a file and verifies all its pages, but not a snapshot's checksum. A damaged file gives a DamagedError.
func OpenDatabase(file string) (*Database, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	d, err := ReadDatabase(f)
	if err != nil {
		f.Close()
	}
	return d, err
}

// ReadDatabase is OpenDatabase for an open file.
func ReadDatabase(f *os.File) (*Database, error) {
	d := &Database{file: f, buckets: map[string][]byte{}, Revision: 1}
	if err := d.verify(); err != nil {
		return nil, err
	}
	return d, nil
}

// Close closes the file.
func (d *Database) Close() error { return d.file.Close() }

func (d *Database) verify() error {
	st, err := d.file.Stat()
	if err != nil {
		return err
	}
	if d.pages, err = readPages(d.file, st.Size()); err != nil {
		return err
	}
	d.Size = int64(d.pages.count * d.pages.size)
	w := d.pages.walker()
	err = w.tree(w.root, nil, nil, 0, func(name, entry []byte, isBucket bool) error {
		if !isBucket {
			return badPage(w.root, "leads to an invalid bucket")
		}
		bucket := string(name)
		d.buckets[bucket] = entry
		return w.bucket(entry, func(key, value []byte, isBucket bool) error {
			if isBucket {
				return damaged("it is damaged, or not an etcd database: its bucket %q contains another", bucket)
			}
			return d.note(bucket, key, value)
		})
	})
	switch {
	case err != nil:
		return err
	case d.buckets[KeyBucket] == nil || d.buckets["meta"] == nil:
		return damaged("it is damaged, or not an etcd database: it lacks etcd's buckets")
	}
	return w.free()
}

// note verifies an entry, and raises the revision to it. Compaction can remove the latest change, if that was a deletion.
func (d *Database) note(bucket string, key, value []byte) error {
	switch {
	case bucket == KeyBucket:
		if _, _, err := decode(key, value); err != nil {
			return err
		}
		d.Revision = max(d.Revision, revisionOf(key))
	case bucket == "meta" && bytes.HasSuffix(key, []byte("CompactRev")) && len(value) >= revisionKeySize:
		d.Revision = max(d.Revision, revisionOf(value))
	}
	return nil
}

// decode parses an entry of KeyBucket. The entry with which a restore raises the revision has no key.
func decode(key, value []byte) (kv *mvccpb.KeyValue, deleted bool, err error) {
	deleted = len(key) == revisionKeySize+1 && key[revisionKeySize] == 't'
	if len(key) != revisionKeySize && !deleted || key[8] != '_' {
		return nil, false, damaged("its database is damaged: %x is not a revision", key[:min(len(key), 2*revisionKeySize)])
	}
	kv = new(mvccpb.KeyValue)
	if proto.Unmarshal(value, kv) != nil || len(value) > 0 && (len(kv.Key) == 0 || !deleted && kv.ModRevision != revisionOf(key)) {
		return nil, false, damaged("its database is damaged: the entry for revision %d is invalid", revisionOf(key))
	}
	return kv, deleted, nil
}

// Buckets returns the names of the buckets, sorted.
func (d *Database) Buckets() []string { return slices.Sorted(maps.Keys(d.buckets)) }

// Each visits the entries of a bucket in the order of their keys. The visitor may keep them.
func (d *Database) Each(bucket string, visit func(key, value []byte) error) error {
	if d.buckets[bucket] == nil {
		return nil
	}
	return d.pages.walker().bucket(d.buckets[bucket], func(key, value []byte, _ bool) error { return visit(key, value) })
}

// Changes visits every stored change to the keys with a prefix, oldest first. at is its key in KeyBucket.
func (d *Database) Changes(prefix string, visit func(at []byte, kv *mvccpb.KeyValue, deleted bool) error) error {
	start := []byte(prefix)
	return d.Each(KeyBucket, func(at, value []byte) error {
		kv, deleted, err := decode(at, value)
		if err != nil || len(kv.Key) == 0 || !bytes.HasPrefix(kv.Key, start) {
			return err
		}
		return visit(at, kv, deleted)
	})
}

// Live visits the latest version of each existing key with a prefix, oldest first. It holds their names in memory.
func (d *Database) Live(prefix string, visit func(*mvccpb.KeyValue) error) error {
	latest := map[string][revisionKeySize]byte{}
	err := d.Changes(prefix, func(at []byte, kv *mvccpb.KeyValue, deleted bool) error {
		if deleted {
			delete(latest, string(kv.Key))
		} else {
			latest[string(kv.Key)] = [revisionKeySize]byte(at)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.Changes(prefix, func(at []byte, kv *mvccpb.KeyValue, _ bool) error {
		if latest[string(kv.Key)] != [revisionKeySize]byte(at) {
			return nil
		}
		return visit(kv)
	})
}

var encrypted = regexp.MustCompile(`^k8s:enc:(\w+):v\d+:([^:]*):`)

// EncryptedByKMS reports whether an API server encrypted a value with a KMS provider.
func EncryptedByKMS(value []byte) bool {
	m := encrypted.FindSubmatch(value)
	return m != nil && string(m[1]) == "kms"
}

// EncryptedWith names the key and provider with which an API server encrypted a value: "key1 of aescbc". It is "" for a plain value.
func EncryptedWith(value []byte) string {
	if m := encrypted.FindSubmatch(value); m != nil {
		return fmt.Sprintf("%s of %s", m[2], m[1])
	}
	return ""
}
