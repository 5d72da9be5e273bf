package archive_test

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/util/testenv"
)

// oneObjectPerRun stores one object, and then fails until it is reset.
type oneObjectPerRun struct {
	store.Store
	used bool
	puts int
}

func (s *oneObjectPerRun) Put(ctx context.Context, name string, data []byte) error {
	if s.used {
		return errors.New("the time is up")
	}
	s.used = true
	s.puts++
	return s.Store.Put(ctx, name, data)
}

func TestInterruptedWriteSendsNoPartTwice(t *testing.T) {
	c, _ := cluster(t)
	want := content(2*archive.PartSize + 7)
	slow := &oneObjectPerRun{Store: c.Store}
	w := c.Writer(t, archive.Snapshot)
	w.Store = slow
	w.Stored = func(at archive.Checkpoint) error {
		w.Resume = at
		return nil
	}

	m, err := w.Write(t.Context(), snapshot, bytes.NewReader(want))
	for run := 0; err != nil && run < 10; run++ {
		slow.used = false
		m, err = w.Write(t.Context(), snapshot, bytes.NewReader(want))
	}

	testenv.Check(t, err)
	if got, err := read(t.Context(), c, m.Name); err != nil || !bytes.Equal(got, want) || slow.puts != 4 {
		t.Errorf("%d of %d bytes came back after %d uploads: %v", len(got), len(want), slow.puts, err)
	}
}
