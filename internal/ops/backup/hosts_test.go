package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestSegmentsAreReadInBatches(t *testing.T) {
	dir, commands, h := t.TempDir(), 0, hosttest.New("cp1")
	h.Handle(func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		commands++
		return hosttest.RunLocally(ctx, c, in)
	})
	if all, err := segmentsOn(t.Context(), h, filepath.Join(dir, "none")); err != nil || len(all) != 0 {
		t.Fatalf("a host without history: %v, %v", all, err)
	}
	want := map[string][]byte{"open.partial": nil}
	for n := range int64(batchFiles + 10) {
		data := make([]byte, n*10)
		rand.Read(data)
		want[history.Segment{Sequence: n, Timeline: "ab", First: n + 1, Last: n + 1, From: time.Now(), To: time.Now()}.Name()] = data
	}
	for name, data := range want {
		testenv.WriteFile(t, filepath.Join(dir, name), data, 0o600)
	}
	all, err := segmentsOn(t.Context(), h, dir)
	if err != nil || len(all) != len(want)-1 {
		t.Fatalf("got %d segments, %v", len(all), err)
	}
	os.Remove(filepath.Join(dir, all[0].Name()))
	commands = 0
	if _, err := all[0].Open(t.Context()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a segment that expired after the listing: %v", err)
	}
	for _, s := range all[1:] {
		r, err := s.Open(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(r); !bytes.Equal(got, want[s.Name()]) || int64(len(got)) != s.Size {
			t.Errorf("%s differs", s)
		}
	}
	if commands != 2 {
		t.Errorf("it ran %d commands for two batches", commands)
	}
}
