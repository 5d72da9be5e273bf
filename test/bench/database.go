package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/test/benchlab"
)

// databaseChanges are made in order. Each edits the cluster file and returns the command to run.
var databaseChanges = []struct {
	row     string
	prepare func(l *benchlab.Lab, whole []byte) ([]string, error)
}{
	{"grow 1 to 3", func(l *benchlab.Lab, whole []byte) ([]string, error) {
		return applyArgs, writeHosts(l.File, whole, []string{"cp1", "cp2", "cp3", "w1"})
	}},
	{"defragment", func(*benchlab.Lab, []byte) ([]string, error) { return []string{"etcd", "defrag"}, nil }},
	{"replace the first of 3", func(l *benchlab.Lab, whole []byte) ([]string, error) {
		return applyArgs, writeHosts(l.File, whole, []string{"cp2", "cp3", "cp4", "w1"})
	}},
	// Both versions use the same etcd, so a changed flag restarts its members as a new version would.
	{"upgrade and restart etcd", func(l *benchlab.Lab, _ []byte) ([]string, error) {
		return applyArgs, cmp.Or(l.Set("version", nextPatch),
			l.Replace(`(?m)^spec:$`, "spec:\n  components: {etcd: {extraArgs: {max-txn-ops: \"256\"}}}"))
	}},
}

var applyArgs = []string{"apply", "--yes", "--output=json"}

// database makes the same changes to an empty cluster and to one with a large etcd database.
func database(ctx context.Context, b *bench) error {
	return b.repeat("database", func() error {
		for _, megabytes := range b.databases {
			err := b.onLab(ctx, 4, 1, func(ctx context.Context, l *benchlab.Lab) error { return b.databaseOnce(ctx, l, megabytes) })
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *bench) databaseOnce(ctx context.Context, l *benchlab.Lab, megabytes int64) error {
	if err := cmp.Or(l.Set("version", nextPatch), fetch(ctx, l), l.Set("version", older)); err != nil {
		return err
	}
	whole, err := os.ReadFile(l.File)
	if err != nil {
		return err
	}
	if err := writeHosts(l.File, whole, []string{"cp1", "w1"}); err != nil {
		return err
	}
	if _, err := l.Apply(ctx); err != nil {
		return err
	}
	keys, err := readKeys(ctx, l)
	if err != nil {
		return err
	}
	if err := fill(ctx, l, keys, megabytes*1e6); err != nil {
		return fmt.Errorf("fill etcd: %w", err)
	}
	for _, c := range databaseChanges {
		if slices.Contains(b.skip, strings.Fields(c.row)[0]) {
			continue
		}
		args, err := c.prepare(l, whole)
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%d MB in etcd: %s", megabytes, c.row)
		benchlab.Logf("%s", name)
		seen, err := b.observe(ctx, l, keys, args)
		if err != nil {
			return err
		}
		b.add(name, "s", 0, seen.took.Seconds())
		if empty, ok := b.median("0 MB in etcd: " + c.row); ok && megabytes > 0 {
			b.add("  … "+name+": of the empty cluster", "×", 0, seen.took.Seconds()/empty)
		}
		b.never("  … "+name+": failed requests", "", 0, float64(seen.Failures))
		b.never("  … "+name+": acknowledged writes lost", "", 0, float64(len(seen.Lost)))
		b.never("  … "+name+": longest gap", "s", 1, seen.LongestGap.Duration().Seconds())
		b.add("  … "+name+": slowest request", "s", 0, seen.slowestRequest.Seconds())
		b.add("  … "+name+": slowest fsync on the shared disk", "s", 0, seen.slowestSync.Seconds())
		benchlab.Logf("%s: %s; slowest request %s, slowest fsync %s; %s", name, seen.took.Round(time.Second), seen.slowestRequest,
			seen.slowestSync, seen.Report)
	}
	return nil
}

// fetch puts the cluster file's versions into the artifact store, so that no change waits for a download.
func fetch(ctx context.Context, l *benchlab.Lab) error {
	_, err := l.Quorate(ctx, "artifacts", "build")
	return err
}
