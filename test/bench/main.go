// Command bench measures everything for which quorate has a target, several times each, and prints a table of medians: `make
// bench`. It needs root and the artifact store. Ratios compare figures from the same run; absolute figures mean little on another
// machine.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/test/benchlab"
)

// parts are what can be measured, in order.
var parts = []struct {
	name string
	run  func(context.Context, *bench) error
}{
	{"program", program}, {"planner", planner}, {"floor", floor}, {"cluster", cluster}, {"change", change},
	{"kubeadm", kubeadm}, {"kubeadm-change", kubeadmChange}, {"upload", upload}, {"upgrade", upgrade},
	{"fleet", manyHosts},
	{"database", database},
}

// bench collects the figures.
type bench struct {
	quorate string // the binary under test
	runs    int
	dir     string // scratch
	rows    []*row

	databases []int64  // the sizes of etcd's database to compare, in MB
	skip      []string // the first words of the database changes to leave out
}

// row is a line of the table.
type row struct {
	name, unit string
	values     []float64
	target     float64 // an upper limit; 0 means none
	always     bool    // the target applies to every run, and may be 0
}

// add records one measurement.
func (b *bench) add(name, unit string, target, value float64) {
	b.note(row{name: name, unit: unit, target: target}, value)
}

// never records a measurement that must meet the target in every run.
func (b *bench) never(name, unit string, target, value float64) {
	b.note(row{name: name, unit: unit, target: target, always: true}, value)
}

func (b *bench) note(r row, value float64) {
	i := slices.IndexFunc(b.rows, func(o *row) bool { return o.name == r.name })
	if i < 0 {
		i, b.rows = len(b.rows), append(b.rows, &r)
	}
	b.rows[i].values = append(b.rows[i].values, value)
}

// median returns the median of the named row, if it was measured.
func (b *bench) median(name string) (float64, bool) {
	for _, r := range b.rows {
		if r.name == name {
			return r.median(), true
		}
	}
	return 0, false
}

func (r *row) median() float64 { return benchlab.Median(r.values) }

func (r *row) verdict() string {
	value := r.median()
	if r.always {
		value = slices.Max(r.values)
	}
	switch {
	case r.target == 0 && !r.always:
		return ""
	case value <= r.target:
		return "ok"
	}
	return "MISSED"
}

// repeat runs a measurement the requested number of times.
func (b *bench) repeat(what string, once func() error) error {
	for i := range b.runs {
		benchlab.Logf("%s, run %d of %d", what, i+1, b.runs)
		if err := once(); err != nil {
			return err
		}
	}
	return nil
}

// print writes the table, and reports whether all targets are met.
func (b *bench) print() bool {
	if floor, ok := b.median(floorRow); ok {
		if apply, ok := b.median(readyRow); ok {
			b.add("  … of the bare floor", "×", 2.5, apply/floor)
		}
	}
	if script, ok := b.median(scriptRow); ok {
		if apply, ok := b.median(kubeadmRow); ok {
			b.add("  … of the script", "×", 0.6, apply/script)
		}
	}
	var rows plain.Table
	rows.Row("WHAT\tMEDIAN\tMIN\tMAX\tRUNS\tTARGET\t")
	met := true
	for _, r := range b.rows {
		target, verdict := "", r.verdict()
		if r.target != 0 || r.always {
			target = "≤ " + figure(r.target, r.unit)
		}
		met = met && verdict != "MISSED"
		fmt.Fprintf(&rows, "%s\t%s\t%s\t%s\t%d\t%s\t%s\n", r.name, figure(r.median(), r.unit),
			figure(slices.Min(r.values), r.unit), figure(slices.Max(r.values), r.unit), len(r.values), target, verdict)
	}
	fmt.Print(rows.String())
	return met
}

func figure(v float64, unit string) string {
	switch {
	case unit == "": // a count
		return fmt.Sprint(v)
	case v < 10:
		return fmt.Sprintf("%.2f %s", v, unit)
	case v < 100:
		return fmt.Sprintf("%.1f %s", v, unit)
	}
	return fmt.Sprintf("%.0f %s", v, unit)
}

func main() {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	b := &bench{}
	flag.StringVar(&b.quorate, "quorate", "bin/quorate", "the binary under test")
	flag.IntVar(&b.runs, "runs", 5, "how often each thing is measured")
	only := flag.String("only", strings.Join(names, ","), "which parts")
	size := flag.Int64("database", 2000, "the size of the large etcd database, in MB")
	baseline := flag.Bool("database-baseline", true, "also make the same changes with an empty database")
	skip := flag.String("database-skip", "", "changes to leave out: defragment,replace,upgrade")
	flag.Parse()
	b.skip = strings.Split(*skip, ",")
	if b.databases = []int64{*size}; *baseline {
		b.databases = []int64{0, *size}
	}
	benchlab.Main(func(ctx context.Context, dir string) error {
		b.dir = dir
		err := b.run(ctx, strings.Split(*only, ","))
		if !b.print() && err == nil { // after an error, this prints what was measured before it
			err = errors.New("a target was missed")
		}
		return err
	})
}

func (b *bench) run(ctx context.Context, only []string) error {
	for _, p := range parts {
		if slices.Contains(only, p.name) {
			if err := p.run(ctx, b); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return ctx.Err()
}

// onLab calls use with a new lab.
func (b *bench) onLab(ctx context.Context, controlPlanes, workers int, use func(context.Context, *benchlab.Lab) error) error {
	return benchlab.With(ctx, b.quorate, b.dir, controlPlanes, workers, func(l *benchlab.Lab) error { return use(ctx, l) })
}
