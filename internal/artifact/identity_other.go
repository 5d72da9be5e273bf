//go:build !linux

package artifact

import "os"

// identityOf returns the identity of a regular file. The inode and ctime are only read on Linux.
func identityOf(path string) (identity, bool) {
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return identity{}, false
	}
	return identity{Size: info.Size(), MTime: info.ModTime().UnixNano()}, true
}
