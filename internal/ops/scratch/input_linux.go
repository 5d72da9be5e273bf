package scratch

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// input returns a file in memory. Unlike a pipe, it can be read repeatedly, as old API servers read their encryption configuration.
func input(text []byte) (io.ReadCloser, error) {
	fd, err := unix.MemfdCreate("input", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	f := os.NewFile(uintptr(fd), "input")
	if _, err := f.WriteAt(text, 0); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
