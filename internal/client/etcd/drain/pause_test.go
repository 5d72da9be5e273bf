package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
)

type named struct {
	host.Dialer
	name string
}

func (n named) Name() string { return n.name }

// A load balancer that hangs neither prevents the transfer nor keeps the others paused.
func TestPaused(t *testing.T) {
	var mu sync.Mutex
	var events []string
	note := func(format string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, fmt.Sprintf(format, args...))
	}
	good := Balancer{Dialer: named{name: "cp1"}, Layout: layout.Systemd(), Run: func(_ context.Context, args ...string) error {
		note("%s", strings.Join(args[3:], " "))
		return nil
	}}
	hung := Balancer{Dialer: named{name: "cp2"}, Run: func(ctx context.Context, _ ...string) error {
		<-ctx.Done()
		return ctx.Err()
	}}
	failed := errors.New("no transfer")
	err := Paused(t.Context(), []Balancer{good, hung}, func(_ string, args ...any) { note("warning about %s", args[0]) }, func() error {
		note("transfer")
		return failed
	})
	want := []string{"--signal=USR1 quorate-lb.service", "warning about cp2", "transfer", "--signal=CONT quorate-lb.service"}
	if !errors.Is(err, failed) || !slices.Equal(events, want) {
		t.Errorf("%q, %v", events, err)
	}
}
