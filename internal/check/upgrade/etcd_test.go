package upgrade

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
)

// Members hash one at a time, and a compaction between two of them does not hide that their data differs.
func TestMembersHashInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, begun := checker{ob: whole()}, time.Now()
		members("3.6.5", false)(l.ob)
		l.Hash = func(_ context.Context, of model.HostID, _ int64) (etcd.Hash, error) {
			h := etcd.Hash{Sum: uint32(len(of)), Compacted: int64(model.Ordinal(time.Since(begun) > 0))}
			time.Sleep(time.Second)
			return h, nil
		}
		l.members(t.Context())
		if took := time.Since(begun); took != 4*time.Second || !strings.Contains(l.Text(), "hold different data") {
			t.Errorf("after %s: %s", took, l.Text())
		}
	})
}
