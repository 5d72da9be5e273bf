package cli

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/gate"
)

// gateFlags adds lossFlags, and the flags for the operator's check and the pause. what names the hosts that those two apply to.
func gateFlags(cmd *cobra.Command, op *apply.Operation, what string) {
	lossFlags(cmd, op)
	f, g := cmd.Flags(), &op.Gate
	f.StringVar(&g.Command, "check", "", "a shell command that must succeed on this machine after each "+what+
		"; it gets QUORATE_HOST, QUORATE_NODE and KUBECONFIG")
	g.Timeout = gate.Timeout
	f.Var((*positiveDuration)(&g.Timeout), "check-timeout", "how long --check is retried for each host")
	f.BoolVar(&g.PauseAfterFirst, "pause-after-first", false, "ask before continuing after the first "+what+"; without a terminal, stop there")
	markRepeated(cmd, "check", "check-timeout", "pause-after-first")
}

// lossFlags adds the flags for the comparison with what worked before each stage.
func lossFlags(cmd *cobra.Command, op *apply.Operation) {
	f := cmd.Flags()
	op.ReadyTimeout = baseline.Timeout
	f.Var((*positiveDuration)(&op.ReadyTimeout), "ready-timeout", "how long to wait after each host for what worked before")
	f.StringSliceVar(&op.AcceptLoss, "accept-loss", nil, "continue even if these stop working, such as deployment/shop/cart, or all")
	markRepeated(cmd, "ready-timeout", "accept-loss")
}

var errNotPositive = errors.New("must be positive")

// positiveDuration is the value of a flag.
type positiveDuration time.Duration

func (d *positiveDuration) Set(text string) error {
	value, err := time.ParseDuration(text)
	if err != nil {
		return err
	}
	if value <= 0 {
		return errNotPositive
	}

	*d = positiveDuration(value)
	return nil
}

func (d *positiveDuration) String() string { return time.Duration(*d).String() }
func (d *positiveDuration) Type() string   { return "duration" }

func markRepeated(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		cmd.Flags().Lookup(name).Annotations = map[string][]string{repeated: nil}
	}
}

// prepareGate validates the flags, and lets the gate ask its question if there is a terminal.
func (s *session) prepareGate(cmd *cobra.Command, g *gate.Gate) error {
	if cmd.Flags().Changed("check") && strings.TrimSpace(g.Command) == "" {
		return usageError{fmt.Errorf("--check %q: the command is empty", g.Command)}
	}
	if in, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		g.Ask = func(question string) bool { return s.watcher.ask(question) }
	}
	return nil
}

// ask suspends the live view for a yes-or-no question.
func (w *watcher) ask(question string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.screen.live {
		w.screen.draw(func(int, int) []string { return nil })
	}
	yes, _ := ask(w.cmd, question) // no answer means no
	return yes
}
