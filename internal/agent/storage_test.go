package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestBackupDirectoryMustBeTheIntendedStorage(t *testing.T) {
	testenv.Root(t)
	r, dir, shared := newRound(t), filepath.Join(t.TempDir(), "backups 1"), t.TempDir()
	r.Keep.Backup, r.at.Own.Keep.Uploads = &spec.Backup{Directory: dir}, r.at.Own.Run+"/uploads.json"
	t.Cleanup(func() { _ = exec.Command("umount", dir).Run() })
	// check runs the timer's check as a new run would, after it has marked everything as uploaded.
	check := func(when, wantErr string, uploadAgain bool) {
		t.Helper()
		r.uploads = uploads{}
		r.readUploads()
		r.uploads.Snapshots = []queued{{Mark: last{Uploaded: true}}}
		setup := r.setup()
		switch err := r.checkStorage(); {
		case (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr):
			t.Fatalf("%s: got %v, want %q", when, err, wantErr)
		case (r.sameStorage() == nil) != (err == nil):
			t.Errorf("%s: the timer's check returns %v, but that of an upload %v", when, err, r.sameStorage())
		case r.uploads.Snapshots[0].Mark.Uploaded == uploadAgain || (r.setup() != setup) != uploadAgain:
			t.Errorf("%s: want new uploads and a new snapshot: %t; got %+v", when, uploadAgain, r.uploads)
		}
	}
	check("without the directory", "could not open the backup directory", false)
	testenv.Check(t, os.Mkdir(dir, 0o755))
	check("at first", "", true)
	testenv.Command(t, "mount", "--bind", shared, dir)
	check("when storage is mounted over it", "", true)

	marker, old := filepath.Join(dir, storageMarker), time.Now().AddDate(0, -1, 0)
	testenv.Check(t, os.Chtimes(marker, old, old))
	check("in the next run", "", false)
	if modified := testenv.Must(os.Stat(marker)).ModTime(); !modified.After(old) {
		t.Errorf("the marker file is from %s, so a job that deletes old files would delete it", modified)
	}

	testenv.Command(t, "umount", dir)
	check("when it is unmounted", "nothing is mounted on "+dir, false)
	testenv.Command(t, "mount", "--bind", t.TempDir(), dir)
	check("when other storage is mounted", "is missing", false)
	testenv.Command(t, "umount", dir)
	testenv.Command(t, "mount", "--bind", shared, dir)
	check("when it is back", "", false)

	testenv.Command(t, "umount", dir)
	_, advice, _ := strings.Cut(r.checkStorage().Error(), "run on this host: ")
	testenv.Command(t, "sh", "-c", advice)
	check("after the operator has confirmed it", "", true)
}
