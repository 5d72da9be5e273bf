package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/test/benchlab"
)

const readyRow = "apply 3+2: all /readyz, also through each load balancer"

// cluster creates a new lab and cluster in each run.
func cluster(ctx context.Context, b *bench) error {
	return b.repeat("cluster", func() error { return b.onLab(ctx, 3, 2, b.clusterOnce) })
}

func (b *bench) clusterOnce(ctx context.Context, l *benchlab.Lab) error {
	b.add("lab up, 5 hosts", "s", 10, l.Startup.Seconds())
	controlPlanes := []string{l.Address("cp1"), l.Address("cp2"), l.Address("cp3")}

	begun := time.Now()
	var apply benchlab.Result
	var served time.Duration
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		apply, err = l.Apply(gctx)
		return err
	})
	g.Go(func() error {
		wait, cancel := context.WithTimeout(gctx, 5*time.Minute)
		defer cancel()
		var all sync.WaitGroup
		errs := make([]error, 2*len(controlPlanes))
		for i, a := range controlPlanes {
			for j, port := range []string{":6443", ":8443"} {
				all.Go(func() { errs[2*i+j] = ready(wait, a+port) })
			}
		}
		all.Wait()
		served = time.Since(begun)
		return errors.Join(errs...)
	})
	if err := g.Wait(); err != nil {
		return err
	}
	b.add(readyRow, "s", 0, served.Seconds())
	nodes, err := settled(apply.Out, begun, 5)
	if err != nil {
		return err
	}
	b.add("apply 3+2: all nodes Ready and CoreDNS answers", "s", 60, nodes.Seconds())
	b.add("apply 3+2: the whole command", "s", 0, apply.Took.Seconds())
	b.add("apply 3+2: memory at most", "MiB", 100, float64(apply.RSS)/mib)

	for _, again := range []struct{ row, verb, more string }{
		{"apply with nothing to do, 5 hosts", "apply", "--yes"}, {"plan, 5 hosts", "plan", "--output=text"},
	} {
		r, err := l.Quorate(ctx, again.verb, again.more)
		if err != nil {
			return fmt.Errorf("there was something left to do: %w", err)
		}
		b.add(again.row, "s", 2, r.Took.Seconds())
	}
	return nil
}

// event is the relevant part of an event from apply.
type event struct {
	At   time.Time
	Kind string
	Step struct{ Kind string }
}

// settled returns when the last node was Ready and CoreDNS was available, according to apply's events.
func settled(events string, begun time.Time, hosts int) (time.Duration, error) {
	var last time.Time
	seen := map[string]int{}
	for line := range strings.Lines(events) {
		var e event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			return 0, fmt.Errorf("read an event of apply: %w: %s", err, line)
		}
		if e.Kind == "done" && (e.Step.Kind == "settle" || e.Step.Kind == "addon-coredns") {
			seen[e.Step.Kind]++
			last = e.At
		}
	}
	if seen["settle"] < hosts || seen["addon-coredns"] < 1 {
		return 0, fmt.Errorf("the events tell of %v, not of %d nodes and CoreDNS", seen, hosts)
	}
	return last.Sub(begun), nil
}
