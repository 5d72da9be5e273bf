package etcd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/bbolt"
)

// CheckSnapshotFile verifies a local snapshot: etcd's checksum, and that the database is complete. Its revision and key count
// require etcdutl, on a host.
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
	if err := verifySnapshot(f, s.Size); err != nil {
		s.Problem = err.Error()
		if errors.As(err, new(*os.PathError)) {
			return s, err // a read error says nothing about the snapshot
		}
	}
	s.Checked = true
	return s, nil
}

// verifySnapshot verifies a snapshot of n bytes.
func verifySnapshot(f *os.File, n int64) error {
	if n%512 != sha256.Size {
		return errors.New("it has no trailing checksum: it is truncated, or is not a snapshot taken from etcd")
	}
	var sum TrailingSum
	if _, err := io.Copy(&sum, io.NewSectionReader(f, 0, n)); err != nil {
		return err
	}
	if sum.Err() != nil {
		return errors.New("it does not match its checksum: it was modified or corrupted after it was taken")
	}
	return verifyDatabase(f.Name(), n-sha256.Size)
}

// verifyDatabase verifies a database of n bytes at the start of a file. It reads no page until it knows that all are present.
func verifyDatabase(file string, n int64) error {
	db, err := bbolt.Open(file, 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return fmt.Errorf("its checksum is correct, but it is not an etcd database: %w", err)
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		if tx.Size() > n {
			return fmt.Errorf("it should have %d bytes but has %d: it is truncated", tx.Size(), n)
		}
		return nil
	})
}
