package edit

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Resolve returns the absolute form of a path that may be relative to a directory. An empty path stays empty.
func Resolve(dir, file string) string {
	if file == "" || path.IsAbs(file) {
		return file
	}
	return path.Join("/", dir, file)
}

// pathFlag matches the flags whose value is one path.
var pathFlag = regexp.MustCompile(`(-file|(ca|cert|key)file|kubeconfig|(^|provider-)config|^(data|wal)-dir|client-(certificate|key)|` +
	`certificate-authority)$`)

// ResolvedFlags is like Flags, with the paths that are relative to the service's working directory made absolute.
func (u Unit) ResolvedFlags() Flags {
	dir := u.WorkingDirectory()
	flags := slices.Clone(u.flags)
	for i, f := range flags {
		if path.IsAbs(dir) && pathFlag.MatchString(canonical(f.Name)) && !strings.HasPrefix(f.Value, "%") { // a specifier may be absolute
			flags[i].Value = Resolve(dir, f.Value)
		}
	}
	return flags
}

// WorkingDirectory returns that of the service.
func (u Unit) WorkingDirectory() string {
	dir := "/"
	for _, value := range u.Setting("Service", "WorkingDirectory") {
		dir = strings.TrimPrefix(value, "-")
	}
	return dir
}
