package acceptance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/drill"
)

// judged are the measures that decide whether the failover passes.
var judged = []drill.Measure{drill.Reads, drill.Writes, drill.PodAPI}

// failOver makes the subject the etcd leader, and cuts it off. It retries only until the fault is injected.
func (t *Test) failOver(ctx context.Context) (string, error) {
	var d drill.Drill
	var failed error
	err := t.settle(ctx, func(s Session) error {
		locked, unlock, err := s.Engine.Lock(ctx, "drill")
		if err != nil {
			return err
		}
		defer unlock()
		if err := s.makeLeader(locked, model.HostID(t.subject())); err != nil {
			return err
		}
		// A benchmark is not stopped when slow hosts exceed a prediction, so that MaxGap decides.
		r := drill.Runner{Engine: s.Engine, File: s.File, Hosts: s.Hosts, Say: t.Say,
			Benchmark: &drill.Benchmark{MaxWait: t.MaxGap, Required: judged}}
		if d, failed = r.Run(locked, "cut@"+t.subject()); d.Verdict == "" {
			return failed
		}
		_, left := r.Cleanup(context.WithoutCancel(ctx))
		failed = errors.Join(failed, left)
		return nil
	})
	if err != nil {
		return "", err
	}
	t.Say("%s", strings.Join(append(d.Notes, d.Summary()), "\n"))
	measured, err := judgeDrill(d, t.MaxGap)
	if err = errors.Join(failed, err); err != nil {
		return measured, err
	}
	return measured, t.verify(ctx)
}

func (s Session) makeLeader(ctx context.Context, id model.HostID) error {
	ob, err := s.Engine.Observe(ctx)
	if err != nil || ob.Have.Leader == id {
		return err
	}
	if ob.Have.Leader == "" {
		return errors.New("no etcd leader was observed")
	}
	leader, err := s.Engine.EtcdOn(ctx, ob, ob.Have.Leader)
	if err != nil {
		return err
	}
	return leader.MoveLeader(ctx, ob.Etcd.Members[id].ID)
}

// judgeDrill requires that clients and pods had the API back within limit, and while the host was still cut off.
func judgeDrill(d drill.Drill, limit time.Duration) (_ string, err error) {
	var measured []string
	for _, m := range judged {
		f := d.Figure(m)
		if f == nil || f.Measured == nil {
			err = errors.Join(err, fmt.Errorf("%s could not be measured", m))
			continue
		}
		text := m.Title() + " for " + f.Cells()[1]
		if measured = append(measured, text); f.Ongoing || f.Measured.Duration() > limit {
			err = errors.Join(err, fmt.Errorf("%s; the limit is %s", text, limit))
		}
	}
	return strings.Join(measured, ", "), err
}
