// Command testsum runs shell commands one after the other and summarizes the `go test -json` output of each: how every
// package and every scenario ended, and the full output of failures. Other output is passed through. A command that
// reports no tests counts as one test. CI may keep only the end of the output, so the last lines of the first failure are repeated
// there, up to any line that ends with "diagnostics:". The last line is "N passed, N failed". After an interrupt, testsum waits for
// the current command to clean up, runs no other, and fails.
//
//	testsum hack/lint.sh 'go test -json ./...'
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt) // the terminal interrupts the command as well
	context.AfterFunc(ctx, stop)
	if !runAll(ctx, os.Stdout, os.Args[1:]) {
		os.Exit(1)
	}
}

// runAll runs every command, even after a failure, and reports whether all of them passed.
func runAll(ctx context.Context, out io.Writer, commands []string) bool {
	var passed, failed int
	var results, first string
	for _, command := range commands {
		fmt.Fprintln(out, "==", command)
		start := time.Now()
		s := run(out, command)
		passed, failed, first = passed+s.passed, failed+s.failed, cmp.Or(first, s.first)
		results += fmt.Sprintf("%5.0f s %5d passed %3d failed %3d skipped  %s\n", time.Since(start).Seconds(), s.passed, s.failed, s.skipped,
			command)
		if ctx.Err() != nil {
			results += "interrupted\n"
			break
		}
	}
	fmt.Fprintf(out, "%s\n%s%d passed, %d failed\n", first, results, passed, failed)
	return failed == 0 && passed > 0 && ctx.Err() == nil
}

func run(out io.Writer, command string) *summary {
	s := &summary{out: out, output: map[string]string{}, explained: map[string]bool{}}
	cmd := exec.Command("bash", "-o", "pipefail", "-c", command)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		s.read(events)
		err = cmd.Wait()
	}
	switch {
	case err != nil && s.failed == 0:
		fmt.Fprintf(out, "--- FAIL: %s: %v\n", command, err)
		s.failed++
	case err == nil && s.packages == 0:
		s.passed++
	}
	return s
}
