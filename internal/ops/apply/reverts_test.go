package apply

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/revision"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestOlderFileNeedsConsent(t *testing.T) {
	ob := &observe.Observation{Goal: observetest.Three(t).Goal(t)}
	ob.API.Stored = revision.Stored{File: bytes.ReplaceAll(ob.Goal.Applied(), []byte("cp3"), []byte("cp4")), Written: time.Now()}
	op := Operation{Engine: &engine.Engine{Source: revision.Source{Modified: time.Now().Add(-time.Hour)}}}
	p := plan.Plan{Stages: []plan.Stage{{}}}
	op.holdOlderFile(ob, &p)
	testenv.Contains(t, p.Text(), "removes the host cp4", "an older copy", "UTC; update the file", "--accept-revert",
		"risk: reverts newer changes; blocked: 1 step")
	op.AcceptRevert, p.Blocked = true, nil
	if op.holdOlderFile(ob, &p); len(p.Blocked) > 0 || !strings.Contains(p.Text(), "note: this file would revert") {
		t.Error(p.Text())
	}
}
