package etcd_test

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

// Neither the new snapshot is deleted, even if the clock was set back, nor one that the user has renamed.
func TestRotationSparesNewAndRenamedSnapshots(t *testing.T) {
	bin, dir, page := t.TempDir(), t.TempDir(), strings.Repeat("x", 512)
	sum := sha256.Sum256([]byte(page))
	for file, text := range map[string]string{"whole": page + string(sum[:]), "etcdutl": "#!/bin/sh\necho {}\n",
		"etcdctl": "#!/bin/sh\nfor f; do :; done; cp '" + bin + "/whole' \"$f\"\n"} {
		testenv.WriteFile(t, filepath.Join(bin, file), text, 0o755)
	}
	old := []string{dir + "/20200101T000000Z-before-upgrade.db", dir + "/20200102T000000Z-2.db", dir + "/20200103T000000Z.db"}
	for i, f := range old {
		testenv.WriteFile(t, f, "", 0o600)
		testenv.Check(t, os.Chtimes(f, time.Time{}, time.Now().AddDate(0, 0, i+1)))
	}
	saved := testenv.Must(etcd.ParseSnapshots(testenv.Must(verb(bin, "/none", "save", dir, "2", "1"))))
	if left := testenv.Must(filepath.Glob(dir + "/*")); !slices.Equal(left, []string{old[0], old[2], saved[0].Path}) {
		t.Errorf("left are %q", left)
	}
}
