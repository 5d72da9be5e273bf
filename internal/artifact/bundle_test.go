package artifact

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestImportChecksIndexEntries(t *testing.T) {
	record := `{"sha256": "` + strings.Repeat("0a", 32) + `"}`
	for entry, valid := range map[string]bool{
		`{"source": "modules", "files": {"etcd": ` + record + `}}`:    true,
		`{"source": "../../x", "files": {"etcd": ` + record + `}}`:    false,
		`{"source": "modules", "files": {"../etcd": ` + record + `}}`: false,
		`{"source": "modules", "files": {"etcd": {"sha256": ".."}}}`:  false,
		`{"source": "modules"}`: false,
	} {
		var bundle bytes.Buffer
		w, at := tar.NewWriter(&bundle), filepath.Join(t.TempDir(), "bundle.tar")
		err := w.WriteHeader(&tar.Header{Name: "index/a.json", Size: int64(len(entry))})
		_, errWrite := w.Write([]byte(entry))
		store, errOpen := OpenStore(t.TempDir())
		if err := errors.Join(err, errWrite, errOpen, w.Close(), os.WriteFile(at, bundle.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		if _, err := store.Import(t.Context(), at, func(string, string, int, int) {}); (err == nil) != valid {
			t.Errorf("%s: %v", entry, err)
		}
	}
}
