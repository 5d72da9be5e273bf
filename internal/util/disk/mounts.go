package disk

import (
	"path/filepath"
	"strings"
)

// Mounted returns the mount point of the file system that holds a path, from the text of /proc/self/mountinfo.
func Mounted(path string, mountinfo []byte) string { return innermost(path, mountinfo, 4) }

// Configured returns the mount point of the file system that should hold a path, from the text of /etc/fstab.
func Configured(path string, fstab []byte) string { return innermost(path, fstab, 1) }

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// innermost returns the longest directory in a column of a table that contains a clean, absolute path, or else "/".
func innermost(path string, table []byte, column int) string {
	found := "/"
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) <= column || strings.HasPrefix(fields[0], "#") {
			continue
		}
		if dir := filepath.Clean(unescape.Replace(fields[column])); len(dir) > len(found) && strings.HasPrefix(path+"/", dir+"/") {
			found = dir
		}
	}
	return found
}
