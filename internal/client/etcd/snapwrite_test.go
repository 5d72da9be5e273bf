package etcd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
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

// keepWriting writes to etcd at about this rate until the test ends.
func keepWriting(t testing.TB, c *etcd.Client, perSecond int) {
	ctx, stop := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	t.Cleanup(func() { stop(); writers.Wait() })
	const clients = 10
	for n := range clients {
		writers.Go(func() {
			tick := time.NewTicker(clients * time.Second / time.Duration(perSecond))
			defer tick.Stop()
			for time.Sleep(time.Duration(n) * time.Second / time.Duration(perSecond)); ctx.Err() == nil; <-tick.C {
				_, _ = c.Etcd.Put(ctx, fmt.Sprint("/registry/leases/", n), "x")
			}
		})
	}
}

// A backup's manifest is signed with this revision, and a restore compares it with the file's.
func TestSaveFileReturnsTheRevisionOfTheFile(t *testing.T) {
	c := newTestCluster(t, 1)
	client := c.start(c.nodes[0], etcd.New, c.nodes[0]).client()
	eventually(t, "etcd serves", client.Health)
	keepWriting(t, client, 2000)
	for n := range 20 {
		saved := testenv.Must(client.SaveFile(t.Context(), filepath.Join(c.dir, fmt.Sprint(n, ".db"))))
		if file := testenv.Must(etcd.CheckSnapshotFile(saved.Path)); saved.Revision != file.Revision {
			t.Errorf("SaveFile returned revision %d for a file at revision %d", saved.Revision, file.Revision)
		}
	}
}
