package agent

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/localfile"
)

// storageMarker is the file in a backup directory that identifies the storage. A mount point also exists while nothing is mounted on it,
// so the path alone does not. An empty marker file is the operator's confirmation that this is the intended storage.
const storageMarker = "quorate-backups.id"

// storage is the backup directory as a host last found it.
type storage struct {
	Path  string `json:"path"`
	ID    string `json:"id"`
	Mount string `json:"mount"` // the mount point of its file system
}

func storageID(dir string) (string, error) {
	text, err := localfile.Read(filepath.Join(dir, storageMarker), 1024)
	return string(bytes.TrimSpace(text)), err
}

// mountOf returns the mount point of a directory, or an error if /etc/fstab has one for it that is not mounted.
func mountOf(dir string) (string, error) {
	path, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", fmt.Errorf("could not open the backup directory: %w", err)
	}
	mountinfo, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	fstab, _ := os.ReadFile("/etc/fstab") // a host may have none
	is, want := disk.Mounted(path, mountinfo), disk.Configured(path, fstab)
	if len(want) > len(is) {
		return "", fmt.Errorf("%s is in /etc/fstab, but is not mounted; mount it", want)
	}
	return is, nil
}

// recognize returns the storage that is at s.Path now, or an error if that is not the one in use. It accepts the first that it finds,
// and one that has been mounted over it since.
func (s storage) recognize(mount string) (storage, error) {
	marker := filepath.Join(s.Path, storageMarker)
	id, err := storageID(s.Path)
	missing := errors.Is(err, fs.ErrNotExist)
	confirm := "if backups are to go where that path leads now, run on this host: cp /dev/null " + host.Quote(marker)
	switch {
	case err != nil && !missing:
		return s, err
	case s.ID == "" || id == s.ID || id == "" && !missing:
	case len(mount) < len(s.Mount):
		return s, fmt.Errorf("nothing is mounted on %s any more; mount the storage, or %s", s.Mount, confirm)
	case missing && mount == s.Mount:
		return s, fmt.Errorf("%s is missing, so this may not be the storage that has the earlier backups; mount that, or %s", marker, confirm)
	}
	if id != "" {
		now := time.Now()
		_ = os.Chtimes(marker, now, now) // so that a job that deletes old backups by age leaves it
		return storage{s.Path, id, mount}, nil
	}
	id = rand.Text()
	return storage{s.Path, id, mount}, localfile.Replace(marker, []byte(id+"\n"), 0o644)
}

// storageTime is how long the backup directory may take to respond.
const storageTime = 30 * time.Second

// examine is recognize with a time limit. A network file system whose server is down blocks every call, and the timer has other tasks.
func (s storage) examine() (storage, error) {
	var is storage
	done := make(chan error, 1)
	go func() {
		mount, err := mountOf(s.Path)
		if err == nil {
			is, err = s.recognize(mount)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return is, err
	case <-time.After(storageTime):
		return s, fmt.Errorf("the backup directory has not responded within %s", storageTime)
	}
}

// checkStorage verifies that the backup directory is the intended storage. If that has changed, everything is uploaded again.
func (r *round) checkStorage() error {
	if r.Keep.Backup == nil || r.Keep.Backup.Directory == "" {
		r.uploads.Storage = storage{}
		return nil
	}
	if dir := r.Keep.Backup.Directory; r.uploads.Storage.Path != dir {
		r.uploads.Storage = storage{Path: dir}
	}
	was := r.uploads.Storage
	is, err := was.examine()
	if err != nil || is == was {
		return err
	}
	if r.uploads.Storage = is; is.ID != was.ID {
		r.uploads.Keys.Target = ""
		for i := range r.uploads.Snapshots {
			s := &r.uploads.Snapshots[i]
			s.Mark.Uploaded, s.Refused = false, ""
		}
	}
	return writeJSON(r.at.Own.Keep.Uploads, r.uploads)
}

// sameStorage returns an error unless the backup directory is the storage that the timer has last accepted.
func (r *round) sameStorage() error {
	dir, known := r.Keep.Backup.Directory, r.uploads.Storage
	if dir == "" {
		return nil
	}
	id, err := storageID(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	} else if known.Path != dir || id == "" || id != known.ID {
		return fmt.Errorf("the maintenance timer has not recognized %s as the backup storage; check that it is mounted", dir)
	}
	return nil
}
