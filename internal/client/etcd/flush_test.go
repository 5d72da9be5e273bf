package etcd

import (
	"bytes"
	"slices"
	"testing"
)

type syncedBuffer struct {
	bytes.Buffer
	synced []int
}

func (b *syncedBuffer) Sync() error {
	b.synced = append(b.synced, b.Len())
	return nil
}

func TestFileIsFlushedAsItGrows(t *testing.T) {
	var file syncedBuffer
	w := &flushing{file: &file, report: func(int64) {}}
	for range 5 {
		if _, err := w.Write(make([]byte, flushEvery/2)); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(file.synced, []int{flushEvery, 2 * flushEvery}) {
		t.Errorf("flushed at %v", file.synced)
	}
}
