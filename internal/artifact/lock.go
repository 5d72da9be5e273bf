package artifact

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/filelock"
	"quorate.dev/quorate/internal/util/wait"
)

var errLocked = errors.New("locked")

// work is the lock for producing one component, and an empty directory to do it in. The kernel releases the lock when the last process
// that holds it exits. Toolchain processes inherit it, so one that outlives a killed quorate keeps exclusive use of the directory.
type work struct {
	dir  string
	lock *os.File
}

// begin acquires the named lock, and clears whatever a killed process left in its directory. It calls waiting once if the lock is taken.
func (s *Store) begin(ctx context.Context, name string, waiting func()) (*work, error) {
	path := filepath.Join(s.root, "lock", name)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("lock %s: %w", name, err)
	}
	for first := true; ; first = false {
		err = filelock.Try(f, errLocked)
		if err == nil {
			break
		}
		if !errors.Is(err, errLocked) {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w", path, err)
		}
		if first && waiting != nil {
			waiting()
		}
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			f.Close()
			return nil, fmt.Errorf("wait for another quorate that is preparing %s: %w", name, ctx.Err())
		}
	}
	w := &work{dir: filepath.Join(s.root, "tmp", name), lock: f}
	if err := os.RemoveAll(w.dir); err != nil {
		filelock.Release(f)
		return nil, fmt.Errorf("clean up after a killed run: %w", err)
	}
	if err := os.MkdirAll(w.dir, 0o755); err != nil {
		filelock.Release(f)
		return nil, fmt.Errorf("create work directory: %w", err)
	}
	return w, nil
}

// end removes the work directory and releases the lock.
func (w *work) end() {
	os.RemoveAll(w.dir)
	filelock.Release(w.lock)
}

// complete returns the named files of a key. If lookup misses any, it takes the key's lock and calls bring, which must produce them and
// add them to have.
func (s *Store) complete(ctx context.Context, key Key, names []string, doing string, tell telling,
	lookup func() (map[string]File, []string, error), bring func(w *work, have map[string]File, missing []string) error,
) (map[string]File, error) {
	have, missing, err := lookup()
	if err != nil {
		return nil, err
	}
	if len(missing) == 0 {
		tell("cached", strings.Join(names, " "), len(names), len(names))
		return have, nil
	}
	w, err := s.begin(ctx, key.lockName(), func() { tell("wait", "another quorate is "+doing+" it", 0, 0) })
	if err != nil {
		return nil, err
	}
	defer w.end()
	// Another process may have made it while we waited.
	if have, missing, err = lookup(); err == nil && len(missing) > 0 {
		err = bring(w, have, missing)
	}
	if err != nil {
		return nil, err
	}
	tell("done", strings.Join(names, " "), len(names), len(names))
	return have, nil
}
