package etcd_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWriteNew(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "x.db")
	put := func(text string, fail error) error {
		return etcd.WriteNew(file, func(f *os.File) error {
			_, err := f.WriteString(text)
			return errors.Join(err, fail)
		})
	}
	if err := put("half", errors.New("cut")); err == nil {
		t.Error("half a file")
	}
	stale := filepath.Join(dir, ".x.db.partial-1")
	testenv.WriteFile(t, stale, "", 0o600)
	if err := os.Chtimes(stale, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := put("whole", nil); err != nil {
		t.Fatal(err)
	}
	if err := put("other", nil); !errors.As(err, new(etcd.RefusedError)) {
		t.Errorf("a file was replaced, or not refused: %v", err)
	}
	text, err := os.ReadFile(file)
	st, serr := os.Stat(file)
	if err != nil || serr != nil || string(text) != "whole" || st.Mode() != 0o600 {
		t.Errorf("%q, %v, %v, %v", text, err, st.Mode(), serr)
	}
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("left: %v", left)
	}
}
