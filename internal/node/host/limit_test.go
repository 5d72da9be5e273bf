package host

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/util/limits"
)

func TestCommandsWithoutADeadline(t *testing.T) {
	const limit = 3 * time.Second
	c := startSSHD(t).config(t)
	c.test.limit = limit
	h := mustConnect(t, c)
	t.Run("a command that hangs is killed", func(t *testing.T) {
		t.Parallel()
		pid := filepath.Join(t.TempDir(), "pid")
		_, err := h.Run(t.Context(), Cmd{Args: []string{"sh", "-c", "sleep 600 & echo $! >" + pid + "; wait"}})
		mentions(t, err, "timed out after")
		b, _ := os.ReadFile(pid)
		ended(t, strings.TrimSpace(string(b)))
	})
	t.Run("a large database gets more time", func(t *testing.T) {
		t.Parallel()
		db := filepath.Join(t.TempDir(), "db")
		if err := errors.Join(os.WriteFile(db, nil, 0o600), os.Truncate(db, 100<<20)); err != nil {
			t.Fatal(err)
		}
		step, cancel := WithLimit(t.Context(), limit)
		defer cancel()
		if _, err := h.Run(step, Cmd{Args: []string{"sleep", "7"}, Data: []string{db, db + ".missing"}}); err != nil {
			t.Error(err)
		}
	})
	t.Run("a script lasts while it prints", func(t *testing.T) {
		t.Parallel()
		ctx, cancel := limits.Idle(t.Context(), limit)
		defer cancel()
		script := "for i in $(seq 28); do printf .; sleep 0.25; done; sleep 20"
		res, err := h.Run(ctx, Cmd{Args: []string{"sh", "-c", script}, OutputIsProgress: true})
		mentions(t, err, "timed out", "--timeout-factor")
		if len(res.Stdout) != 28 {
			t.Errorf("it was cut off after %q", res.Stdout)
		}
	})
	t.Run("a stream lasts until it stalls", func(t *testing.T) {
		t.Parallel()
		out, in := io.Pipe()
		defer in.Close()
		go func() {
			for range 28 {
				io.WriteString(in, ".")
				time.Sleep(250 * time.Millisecond)
			}
		}()
		res, err := h.Run(t.Context(), Cmd{Args: []string{"cat"}, Stdin: out, Stream: true})
		if !errors.Is(err, context.DeadlineExceeded) || len(res.Stdout) != 28 {
			t.Errorf("%q, %v", res.Stdout, err)
		}
	})
}
