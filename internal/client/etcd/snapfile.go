package etcd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
)

// CheckSnapshotFile verifies a local snapshot: etcd's checksum, and every page of the database. It reads the revision.
func CheckSnapshotFile(file string) (Snapshot, error) {
	f, err := os.Open(file)
	if err != nil {
		return Snapshot{}, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return Snapshot{}, err
	}
	if !st.Mode().IsRegular() {
		return Snapshot{}, fmt.Errorf("%s is not a file", file)
	}
	s := Snapshot{Path: file, Size: st.Size(), Time: st.ModTime().UTC()}
	_, err = os.Stat(file + KeysSuffix)
	s.WithKeys = err == nil
	s.Revision, err = verifySnapshot(f, s.Size)
	if damage, is := errors.AsType[DamagedError](err); is {
		s.Problem = damage.Error()
	} else if err != nil {
		return s, err // a read error says nothing about the snapshot
	}
	s.Checked = true
	return s, nil
}

// verifySnapshot verifies a snapshot of n bytes, and returns its revision.
func verifySnapshot(f *os.File, n int64) (int64, error) {
	if !HasChecksum(n) {
		return 0, damaged("it has no trailing checksum: it is truncated, or is not a snapshot taken from etcd")
	}
	var sum TrailingSum
	if _, err := io.Copy(&sum, io.NewSectionReader(f, 0, n)); err != nil {
		return 0, err
	}
	if sum.Err() != nil {
		return 0, damaged("it does not match its checksum: it was modified or corrupted after it was taken")
	}
	db, err := OpenDatabase(f.Name())
	if err != nil {
		return 0, err
	}
	defer db.Close()
	return db.Revision, nil
}

// HasChecksum reports whether a file of n bytes can be a database followed by its SHA-256. etcdutl decides it the same way.
func HasChecksum(n int64) bool { return n%512 == sha256.Size }

// AppendChecksum turns a database file into a snapshot.
func AppendChecksum(file string) error {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if _, err = io.Copy(sum, f); err == nil {
		_, err = f.Write(sum.Sum(nil))
	}
	return errors.Join(err, f.Close())
}
