// Command faults measures how a failing control plane node affects clients: `make bench-faults`. In a lab of three control plane nodes
// and a worker, it runs one drill at a time, with extra probes on every route to the API. It also blocks single ports, and compares
// load balancers that quorate does not manage. A leader-elected controller in a pod's network is connected to the server that fails.
//
// To extend it, add a row to kinds, faults or cluster.routes. A probe that is added to the drills appears in the detailed table.
//
// Each trial is saved when it ends, and a later call with the same binaries does not repeat it. It needs root and the artifact store.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/test/benchlab"
)

var (
	quorate     = flag.String("quorate", "bin/quorate", "the binary under test; quorate-lb must be next to it")
	runs        = flag.Int("runs", 0, "trials of each fault (0: one, and five of cut and hang-apiserver with builtin)")
	seconds     = flag.Float64("seconds", 0, "how long each fault lasts (0: 13 s with builtin, otherwise 49 s)")
	resultsFile = flag.String("results", "bin/faults.jsonl", "the `file` for all results; trials of the same binaries are not repeated")
	plotFile    = flag.String("plot", "", "an SVG `file` for the longest gaps")
	reportOnly  = flag.Bool("report", false, "measure nothing, and print the tables of the saved results")

	chosenKinds   = choice("kinds", "load balancers", kinds, func(k kind) string { return k.name })
	chosenFaults  = choice("faults", "faults", faults, func(f fault) string { return f.name })
	chosenVictims = choice("victims", "etcd roles of the broken host", []string{"follower", "leader"}, func(s string) string { return s })
)

// choice defines a flag that selects values by name. The default is all of them.
func choice[T any](flagName, usage string, all []T, name func(T) string) *[]T {
	chosen, names := all, lists.Map(all, name)
	flag.Func(flagName, usage+": some of "+strings.Join(names, ","), func(list string) error {
		chosen = nil
		for one := range strings.SplitSeq(list, ",") {
			i := slices.Index(names, one)
			if i < 0 {
				return fmt.Errorf("unknown name %q", one)
			}
			chosen = append(chosen, all[i])
		}
		return nil
	})
	return &chosen
}

func main() {
	flag.Parse()
	benchlab.Main(func(ctx context.Context, dir string) error {
		rs, err := openResults(*resultsFile, *plotFile, *quorate)
		if err != nil {
			return err
		}
		for _, k := range *chosenKinds {
			if *seconds > 0 {
				k.duration = time.Duration(*seconds * float64(time.Second))
			}
			if todo := pending(rs, k); len(todo) > 0 && !*reportOnly {
				err = errors.Join(err, benchlab.With(ctx, *quorate, dir, 3, 1, func(l *benchlab.Lab) error {
					return (&cluster{Lab: l, kind: k}).trials(ctx, todo, rs)
				}))
			}
		}
		return errors.Join(err, rs.report(os.Stdout))
	})
}

// pending returns the trials of a kind that have no result yet.
func pending(rs *results, k kind) (todo []trial) {
	for _, f := range *chosenFaults {
		n, victims := 1, *chosenVictims
		if f.target {
			n = k.runs
		}
		if f.drill == "" {
			victims = []string{everyServer}
		}
		for _, victim := range victims {
			for run := range cmp.Or(*runs, n) {
				if !rs.has(k.name, f.title, victim, run) {
					todo = append(todo, trial{f, victim, run})
				}
			}
		}
	}
	return todo
}

// trials creates the cluster and runs trials. It stops at the first error, because the next trial would start with a broken cluster.
func (c *cluster) trials(ctx context.Context, todo []trial, rs *results) error {
	benchlab.Logf("%s: creating the cluster", c.kind.name)
	if err := cmp.Or(c.create(ctx), c.connect()); err != nil {
		return fmt.Errorf("%s: %w", c.kind.name, err)
	}
	if err := c.preparePod(ctx); err != nil {
		return fmt.Errorf("%s: %w", c.kind.name, err)
	}
	defer c.pod.Close()
	for _, t := range todo {
		r, err := c.run(ctx, t)
		if errors.Is(err, errMoved) {
			benchlab.Logf("%v; repeating the trial", err)
			r, err = c.run(ctx, t)
		}
		if err == nil {
			err = rs.add(r)
		}
		if err != nil {
			return fmt.Errorf("%s, %s, %s, trial %d: %w", c.kind.name, t.title, t.victim, t.run+1, err)
		}
	}
	return nil
}
