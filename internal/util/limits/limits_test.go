package limits

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// expiresAfter fails unless a context derived from ctx reports DeadlineExceeded after exactly that long. during runs first.
func expiresAfter(t *testing.T, ctx context.Context, want time.Duration, during func(context.Context)) {
	t.Helper()
	child, cancel := context.WithCancel(ctx)
	defer cancel()

	begun := time.Now()
	during(child)
	<-child.Done()

	if took := time.Since(begun); took != want || !errors.Is(child.Err(), context.DeadlineExceeded) {
		t.Errorf("it ended after %s with %v; want a timeout after %s", took, child.Err(), want)
	}
}

func TestWhatPostponesALimit(t *testing.T) {
	progress := func(ctx context.Context) {
		for range 10 {
			time.Sleep(5 * time.Second)
			Progressed(ctx)
		}
	}
	prompts := func(context.Context) {
		first, second := Pause(), Pause()
		time.Sleep(5 * time.Minute)
		first()
		time.Sleep(5 * time.Minute)
		second()
	}
	polling := func(ctx context.Context) {
		inner, cancel := Idle(ctx, time.Minute)
		defer cancel()
		progress(inner)
	}
	transfer := func(ctx context.Context) {
		inner, cancel := With(ctx, time.Minute)
		defer cancel()
		Exempt(inner, time.Hour)
	}

	for name, c := range map[string]struct {
		limit  func(context.Context, time.Duration) (context.Context, context.CancelFunc)
		during func(context.Context)
		want   time.Duration
	}{
		"progress":                   {Idle, progress, 110 * time.Second},
		"progress, with a deadline":  {With, progress, time.Minute},
		"progress of an inner limit": {Idle, polling, time.Minute},
		"overlapping prompts":        {With, prompts, 11 * time.Minute},
		"a long response":            {With, transfer, 61 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := c.limit(t.Context(), time.Minute)
				defer cancel()
				expiresAfter(t, ctx, c.want, c.during)
			})
		})
	}
}

func TestFactor(t *testing.T) {
	for _, wrong := range []int{-1, 0, MaxFactor + 1} {
		if SetFactor(wrong) == nil {
			t.Errorf("the factor %d is accepted", wrong)
		}
	}
	if err := SetFactor(3); err != nil {
		t.Fatal(err)
	}
	defer factor.Store(1)

	synctest.Test(t, func(t *testing.T) {
		step, cancel := Idle(t.Context(), time.Minute)
		defer cancel()
		command, cancel := Fixed(step, time.Hour, 10*time.Second)
		defer cancel()

		if end, _ := command.Deadline(); time.Until(end) != 210*time.Second {
			t.Errorf("the deadline is in %s", time.Until(end))
		}
		expiresAfter(t, command, 210*time.Second, func(context.Context) {})
	})
}

func TestHintIsAddedOnceAndOnlyToTimeouts(t *testing.T) {
	if text := WithHint(WithHint(context.DeadlineExceeded)).Error(); strings.Count(text, "--timeout-factor") != 1 {
		t.Error(text)
	}
	if text := WithHint(context.Canceled).Error(); strings.Contains(text, "--timeout-factor") {
		t.Error(text)
	}
}
