package snapfile

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/tempdir"
)

// store writes a temporary file. size is 0 if it is not known in advance.
func (f *File) store(size int64, fill func(io.Writer) error) (name string, err error) {
	if f.dir == nil {
		if f.dir, err = tempdir.New(); err != nil {
			return "", etcd.RefusedError{Why: fmt.Sprintf("cannot create a temporary directory for %s: %v", f.Name(), err), Next: otherDir}
		}
	}
	file, err := os.CreateTemp(f.dir.Path, "*.db")
	if err != nil {
		return "", err
	}
	w := &sparing{file: file, of: f}
	if err = w.reserve(size); err == nil {
		err = fill(w)
	}
	if closing := file.Close(); err == nil {
		err = closing
	}
	return file.Name(), err
}

const otherDir = "set TMPDIR to a writable directory with more space"

// sparing writes a file without filling the disk, which etcd may be using too.
type sparing struct {
	file              *os.File
	of                *File
	written, reserved int64
}

// reserve checks that n more bytes fit.
func (w *sparing) reserve(n int64) error {
	space, err := disk.Local(filepath.Dir(w.of.dir.Path))
	if err != nil {
		return &os.PathError{Op: "measure the free space for", Path: w.file.Name(), Err: err}
	}
	if space.Require(n+etcd.MinSpareDisk) != nil {
		return etcd.RefusedError{Why: fmt.Sprintf("a temporary copy of %s does not fit: %s has %d MiB free, and at least %d MiB are needed",
			w.of.Name(), space.Path, (space.FreeBytes+w.written)>>20, (w.written+n+etcd.MinSpareDisk)>>20+1), Next: otherDir}
	}
	w.reserved = w.written + n
	return nil
}

func (w *sparing) Write(p []byte) (int, error) {
	if w.written+int64(len(p)) > w.reserved {
		if err := w.reserve(int64(len(p)) + 4<<20); err != nil {
			return 0, err
		}
	}
	w.written += int64(len(p))
	return w.file.Write(p)
}
