package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/test/benchlab"
)

// changes are applied to a running cluster in order. Each lists the hosts afterwards, and a target duration.
var changes = []changeOf{
	{"grow 1 to 3", []string{"cp1", "cp2", "cp3", "w1"}, "", 40},
	{"replace a living one of 3", []string{"cp1", "cp3", "cp4", "w1"}, "", 0},
	{"replace a dead one of 3", []string{"cp1", "cp2", "cp4", "w1"}, "cp3", 40},
	{"shrink 3 to 1", []string{"cp1", "w1"}, "", 25},
}

type changeOf struct {
	row   string
	hosts []string
	dead  string  // powered off before the change
	limit float64 // seconds
}

// change applies each change while clients send 10 requests per second through the worker's load balancer.
func change(ctx context.Context, b *bench) error {
	return b.change(ctx, "systemd", changes)
}

func (b *bench) change(ctx context.Context, flavour string, changes []changeOf) error {
	return b.repeat(flavour+" changes", func() error {
		return b.onLab(ctx, 4, 1, func(ctx context.Context, l *benchlab.Lab) error { return b.changeOnce(ctx, l, flavour, changes) })
	})
}

func (b *bench) changeOnce(ctx context.Context, l *benchlab.Lab, flavour string, changes []changeOf) error {
	if err := l.Set("flavour", flavour); err != nil {
		return err
	}
	whole, err := os.ReadFile(l.File)
	if err != nil {
		return err
	}
	prefix := flavour + ": "
	if err := writeHosts(l.File, whole, []string{"cp1", "w1"}); err != nil {
		return err
	}
	if _, err := l.Apply(ctx); err != nil {
		return err
	}
	for _, c := range changes {
		if c.dead != "" {
			if err := l.PowerOff(ctx, c.dead, true); err != nil {
				return err
			}
		}
		if err := writeHosts(l.File, whole, c.hosts); err != nil {
			return err
		}
		r, err := l.Apply(ctx, "--probe")
		if err != nil && (c.dead == "" || r.Code != 1) { // 1: the failed host's cleanup is deferred
			return err
		}
		if err := b.noticed(prefix, prefix+c.row, r.Out); err != nil {
			return err
		}
		b.add(prefix+c.row, "s", c.limit, r.Took.Seconds())
		if c.dead == "" {
			continue
		}
		if err := l.PowerOn(ctx, c.dead); err != nil {
			return err
		}
		if _, err := l.Apply(ctx); err != nil {
			return err
		}
	}
	return nil
}

// noticed records the impact of a change on clients, from the probe's report in apply's events.
func (b *bench) noticed(prefix, change, events string) error {
	var last struct {
		Kind   string
		Report traffic.Report
	}
	for line := range strings.Lines(events) {
		if last.Kind == "probe" {
			break // an error may follow
		}
		if err := json.Unmarshal([]byte(line), &last); err != nil {
			return fmt.Errorf("read the probe's report: %w: %s", err, line)
		}
	}
	for _, e := range last.Report.Errors {
		benchlab.Logf("%s: %s", change, e)
	}
	b.never("  … "+prefix+"changes: failed requests", "", 0, float64(last.Report.Failures))
	b.never("  … "+prefix+"changes: longest gap", "s", 1, last.Report.LongestGap.Duration().Seconds())
	b.never("  … "+prefix+"changes: acknowledged writes lost", "", 0, float64(len(last.Report.Lost)))
	return nil
}

var hostLine = regexp.MustCompile(`\bname: (\w+), address:`)

// writeHosts writes the cluster file with only the given hosts.
func writeHosts(path string, whole []byte, hosts []string) error {
	var out []string
	for line := range strings.Lines(string(whole)) {
		if m := hostLine.FindStringSubmatch(line); m == nil || slices.Contains(hosts, m[1]) {
			out = append(out, line)
		}
	}
	return os.WriteFile(path, []byte(strings.Join(out, "")), 0o644)
}
