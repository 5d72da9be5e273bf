package artifact

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"quorate.dev/quorate/internal/util/localfile"
)

// verified caches which files in the store have passed a full checksum, to keep lookups fast. A file is hashed again if its inode, size
// or timestamps have changed; its ctime cannot be set back.
type verified struct {
	mu      sync.Mutex
	path    string
	seen    map[string]identity // by path
	changed bool
}

// identity is the metadata that changes whenever a file does.
type identity struct {
	Inode uint64 `json:"inode"`
	Size  int64  `json:"size"`
	MTime int64  `json:"mtime"` // nanoseconds
	CTime int64  `json:"ctime,omitempty"`
}

func openVerified(root string) *verified {
	v := &verified{path: filepath.Join(root, "verified.json"), seen: map[string]identity{}}
	if data, err := os.ReadFile(v.path); err == nil {
		if json.Unmarshal(data, &v.seen) != nil || v.seen == nil {
			v.seen = map[string]identity{} // it is only a cache
		}
	}
	return v
}

// fresh is the minimum age at which a file's identity is trusted: a change within the same clock tick leaves the timestamps as they were.
const fresh = 2 * time.Second

// holds reports whether the file exists and matches its digest.
func (v *verified) holds(f File) bool {
	before, ok := identityOf(f.Path)
	if !ok || before.Size != f.Size {
		return false
	}
	v.mu.Lock()
	known, seen := v.seen[f.Path]
	v.mu.Unlock()
	if seen && known == before {
		return true
	}
	if !intact(f) {
		return false
	}
	after, ok := identityOf(f.Path)
	settled := time.Since(time.Unix(0, max(after.MTime, after.CTime))) > fresh
	if ok && after == before && settled {
		v.mu.Lock()
		v.seen[f.Path], v.changed = after, true
		v.mu.Unlock()
	}
	return true
}

// save writes the cache. It ignores errors, which only cost time.
func (v *verified) save() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.changed {
		return
	}
	for path := range v.seen {
		if _, ok := identityOf(path); !ok {
			delete(v.seen, path)
		}
	}
	if data, err := json.Marshal(v.seen); err == nil && localfile.Replace(v.path, data, 0o600) == nil {
		v.changed = false
	}
}

// setAside moves a corrupt file to damaged/ for later analysis, and returns its new path.
func (s *Store) setAside(f File) (string, error) {
	dir := filepath.Join(s.root, "damaged", time.Now().UTC().Format("20060102T150405.000Z"))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("move the corrupt %s aside: %w", f.Path, err)
	}
	to := filepath.Join(dir, f.Name)
	if err := os.Rename(f.Path, to); err != nil {
		return "", fmt.Errorf("move the corrupt %s aside: %w", f.Path, err)
	}
	return to, nil
}
