package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"quorate.dev/quorate/test/benchlab"
)

const mib = 1 << 20

// program measures the binary itself.
func program(ctx context.Context, b *bench) error {
	st, err := os.Stat(b.quorate)
	if err != nil {
		return fmt.Errorf("find the binary: %w; next: make build", err)
	}
	b.add("binary, stripped", "MiB", 80, float64(st.Size())/mib)
	for range 4 * b.runs { // cheap, and the first is cold
		r, err := benchlab.Run(ctx, nil, b.quorate, "version")
		if err != nil {
			return err
		}
		b.add("quorate version", "ms", 50, float64(r.Took.Microseconds())/1000)
	}
	return nil
}

var benchLine = regexp.MustCompile(`(?m)^Benchmark(\S+?)(?:-\d+)?\s+\d+\s+([\d.]+) ns/op(?:\s+([\d.]+) MB/s)?`)

// goBench runs Go benchmarks and calls got with each result.
func goBench(ctx context.Context, env, args []string, got func(name string, ns, mbs float64)) error {
	r, err := benchlab.Run(ctx, env, "go", append([]string{"test", "-run", "^$"}, args...)...)
	if err != nil {
		return err
	}
	found := benchLine.FindAllStringSubmatch(r.Out, -1)
	if len(found) == 0 {
		return fmt.Errorf("go test %s: no benchmark ran", strings.Join(args, " "))
	}
	for _, m := range found {
		ns, _ := strconv.ParseFloat(m[2], 64)
		mbs, _ := strconv.ParseFloat(m[3], 64)
		got(m[1], ns, mbs)
	}
	return nil
}

// planner runs the planner's own benchmarks.
func planner(ctx context.Context, b *bench) error {
	benchlab.Logf("planner")
	return goBench(ctx, nil, []string{"-bench", ".", "-count", strconv.Itoa(b.runs), "./internal/reconcile/step"},
		func(name string, ns, _ float64) {
			b.add("planner: "+name, "ms", 0, ns/1e6)
		})
}
