package etcd_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestTransferProgress(t *testing.T) {
	at, h := layout.Etcd{Data: t.TempDir()}, hosttest.Local("cp2")
	report := func(ctx context.Context, tr etcd.Transfer) (got [2]int64) {
		tr.Report(host.WithProgress(ctx, func(done, total int64) { got = [2]int64{done, total} }))
		return got
	}
	if got := report(t.Context(), etcd.Receiving(h, at, 900)); got != [2]int64{} {
		t.Errorf("without a data directory: %v", got)
	}
	snap := filepath.Join(at.Member(), "snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, size := range map[string]int{"db": 100, "tmp123": 500, "db.tmp.456": 40} {
		testenv.WriteFile(t, filepath.Join(snap, name), make([]byte, size), 0o600)
	}
	for want, tr := range map[[2]int64]etcd.Transfer{
		{500, 900}: etcd.Receiving(h, at, 900), {500, 500}: etcd.Receiving(h, at, 300), {40, 90}: etcd.Defragmenting(h, at, 90),
	} {
		if got := report(t.Context(), tr); got != want {
			t.Errorf("%s: got %v, want %v", tr.Pattern, got, want)
		}
	}
}
