package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// emit is a command that prints go test events, given as "ACTION TEST", and exits with a code.
func emit(code int, events ...string) string {
	var b strings.Builder
	for _, e := range events {
		action, test, _ := strings.Cut(e, " ")
		fmt.Fprintf(&b, `echo '{"Action":"%s","Package":"p","Test":"%s","Output":"text"}'; `, action, test)
	}
	return b.String() + fmt.Sprint("exit ", code)
}

func TestLastLine(t *testing.T) {
	for name, c := range map[string]struct {
		commands []string
		want     string
		ok       bool
	}{
		"sums commands":               {[]string{"true", emit(0, "pass A", "skip B", "pass")}, "2 passed, 0 failed", true},
		"continues after a failure":   {[]string{"false", "true"}, "1 passed, 1 failed", false},
		"counts a subtest once":       {[]string{emit(1, "fail A/b/c", "fail A/b", "pass A/d", "fail A", "fail")}, "1 passed, 1 failed", false},
		"counts a panic":              {[]string{emit(1, "pass A", "output B", "fail")}, "1 passed, 1 failed", false},
		"counts a killed command":     {[]string{emit(137, "pass A")}, "1 passed, 1 failed", false},
		"does not pass without tests": {[]string{emit(0, "pass")}, "0 passed, 0 failed", false},
	} {
		var out strings.Builder
		if ok := runAll(t.Context(), &out, c.commands); ok != c.ok || !strings.HasSuffix(out.String(), "\n"+c.want+"\n") {
			t.Errorf("%s: got %t, want %t and %q:\n%s", name, ok, c.ok, c.want, &out)
		}
	}
}

func TestFirstFailureIsRepeated(t *testing.T) {
	const prints = `printf '%s\n' '{"Action":"output","Package":"p","Test":"A","Output":"the cause\ndiagnostics:\nlogs\n"}'; `
	var out strings.Builder
	runAll(t.Context(), &out, []string{prints + emit(1, "fail A", "output B", "fail B", "fail"), "true"})
	if _, end, _ := strings.Cut(out.String(), "== true\n"); !strings.HasPrefix(end, "\nthe first failure, A, ended with:\n  the cause\n\n") {
		t.Error(&out)
	}
}

func TestInterrupt(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var out strings.Builder
	if runAll(ctx, &out, []string{"true", "true"}) || !strings.HasSuffix(out.String(), "\ninterrupted\n1 passed, 0 failed\n") {
		t.Error(&out)
	}
}
