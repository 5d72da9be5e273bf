package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/gate"
	"quorate.dev/quorate/internal/ops/roll"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// errStopped is the error of a run that the user interrupted.
var errStopped = errors.New("stopped; anything already running on the hosts finishes on its own")

// ended is the error of a failed run, with a tally of what it had done by then.
type ended struct {
	error
	tally tally
}

func (e ended) Unwrap() error { return e.error }

// userError is an error as the user sees it: what happened and why, the state that was left behind, and the command to run next.
type userError struct{ what, kept, next string }

func (e userError) String() string {
	lines := []string{e.what}
	if e.kept != "" {
		lines = append(lines, "kept: "+e.kept)
	}
	if e.next != "" {
		lines = append(lines, "next: "+e.next)
	}
	return strings.Join(lines, "\n") + "\n"
}

// explain turns an error into a userError. cmd is the command that failed.
func explain(cmd *cobra.Command, err error) userError {
	e := userError{what: strings.TrimSpace(err.Error())}
	again := command(cmd, strings.Join(append([]string{strings.TrimPrefix(cmd.CommandPath(), "quorate ")}, cmd.Flags().Args()...), " "))
	again += repeatedFlags(cmd)
	if cmd.Name() == "roll" {
		again = rollAgain(cmd, errors.Is(err, roll.ErrScript))
	}
	blocked, isBlocked := errors.AsType[engine.BlockedError](err)
	var lost engine.QuorumLostError
	var deferred engine.DeferredError
	var refused etcdadmin.Refused
	var unusable backup.RefusedError
	switch {
	case errors.As(err, new(gate.PausedError)):
		e.next = strings.Replace(again, repeatedFlags(cmd), repeatedFlags(cmd, "pause-after-first"), 1) + " to continue"
	case errors.Is(err, errStopped), errors.As(err, new(apply.StoppedError)) && len(blocked.Plan.Blocked) == 0:
		e.next = again + " to continue"
	case errors.As(err, new(roll.StoppedError)):
		e.next = "fix the cause, then run " + again + "; or end the roll with " + command(cmd, "roll --abandon")
	case errors.As(err, new(baseline.LostError)) && cmd.Name() != "apply": // repeating a rotation could begin its next phase
		e.next = "fix the cause, then finish this phase with " + command(cmd, "apply") + "; " + command(cmd, "status") + " shows what remains"
	case errors.As(err, new(apply.PodNetworkError)) && slices.Contains([]string{"restore", "recover"}, cmd.Name()):
		e.next = "fix the cause, then run " + command(cmd, "apply")
	case errors.As(err, new(engine.FailedError)), errors.As(err, new(failedStepError)), errors.As(err, new(apply.PodNetworkError)),
		errors.As(err, new(gate.CheckError)), errors.As(err, new(baseline.LostError)):
		e.next = "fix the cause, then run " + again + "; completed steps are skipped"
	case errors.As(err, new(engine.NotApprovedError)):
		e.next = command(cmd, "plan") + ", then " + command(cmd, "apply")
	case errors.As(err, &deferred) && !deferred.Unreached():
		e.next = "resolve the problems listed above, then run " + again
	case errors.As(err, &deferred):
		e.next = "bring these hosts back and run " + again
		if deferred.Missed() {
			e.next += ", or remove them from the file"
		}
	case isBlocked && (blocked.Plan.Have.SeenLost() || blocked.Plan.Have.ControlPlaneLost() != nil):
		e.next = recoveryAdvice(cmd, blocked.Plan.Have)
	case isBlocked && blocked.Plan.Have.QuorumLost() && blocked.Plan.Have.SeenQuorum().Is(false): // a member was removed from the file
		e.next = "etcd has no quorum, so no member can be replaced: " + recoveryAdvice(cmd, blocked.Plan.Have)
	case errors.As(err, &lost):
		e.next = recoveryAdvice(cmd, lost.Have)
	case isBlocked:
		e.next = "resolve the problems listed above, then run " + again
	case errors.As(err, new(engine.Held)):
		e.kept = "nothing was changed by this run"
		e.next = "wait for that run to finish, then run " + again
	case errors.As(err, new(engine.NotForgottenError)):
		e.kept = "nothing was changed"
	case errors.As(err, new(engine.UnfinishedError)):
		e.next = again + "; it is safe to repeat"
	case errors.As(err, &refused):
		e.kept, e.next = "nothing was changed", refused.Next
	case errors.As(err, &unusable):
		e.kept, e.next = "nothing was changed", unusable.Next
	case isUsageError(err):
		e.what = "quorate: " + e.what
	case errors.As(err, new(artifact.UnpinnedError)):
		e.next = "run " + command(cmd, "artifacts checksums") + " on a machine that can reach the upstream sites, paste the missing checksums " +
			"that it prints into the file, then run " + again
	case errors.Is(err, host.ErrUnreachable):
		e.next = "bring the host back, then run " + again
	default:
		e.what = "quorate: " + e.what
	}
	if done, is := errors.AsType[ended](err); is && (e.kept == "" || !done.tally.nothing()) {
		e.kept = done.tally.String()
	} else if isBlocked {
		e.kept = "nothing was changed"
	}
	return e
}

// nothing reports whether the run has neither started a step nor replaced a file.
func (t tally) nothing() bool { return t.steps == 0 && len(t.open) == 0 && len(t.kept) == 0 }

// String describes what a run leaves behind.
func (t tally) String() string {
	const few = 3
	var parts []string
	if t.nothing() {
		parts = append(parts, "nothing was changed")
	}
	if t.steps > 0 {
		parts = append(parts, fmt.Sprintf("completed steps: %d", t.steps))
	}
	if n := len(t.open); n > few {
		parts = append(parts, fmt.Sprintf("started, possibly not finished: %s; and %d more", strings.Join(t.open[:few], "; "), n-few))
	} else if n > 0 {
		parts = append(parts, "started, possibly not finished: "+strings.Join(t.open, "; "))
	}
	if n := len(t.kept); n > few {
		parts = append(parts, fmt.Sprintf("backups of %d replaced files in %s on each host", n, layout.Quorate().Kept))
	} else {
		for _, k := range t.kept {
			parts = append(parts, k.String())
		}
	}
	return strings.Join(parts, "; ")
}

// command returns the command line for another command on the same cluster.
func command(cmd *cobra.Command, name string) string {
	s := "quorate " + name
	if f := cmd.Flags().Lookup("file"); f != nil && f.Changed {
		s += " -f " + host.Quote(f.Value.String())
	}
	return s
}
