// Package gate lets the operator decide whether a roll or an upgrade continues to the next host: with a command that must succeed, and
// with a pause after the first host. Its callers record which hosts have passed.
package gate

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/tempdir"
	"quorate.dev/quorate/internal/util/wait"
)

// Timeout is the default time that a host has to pass the check.
const Timeout = 10 * time.Minute

const retryAfter = 2 * time.Second

// Gate holds the operator's settings. The zero value lets every host pass.
type Gate struct {
	Command         string // run by sh on this machine
	Timeout         time.Duration
	PauseAfterFirst bool
	Ask             func(question string) bool // nil if nobody can answer
}

// PausedError means that a run has stopped after the first host, as requested.
type PausedError struct{ After model.HostID }

func (e PausedError) Error() string { return fmt.Sprintf("paused after %s", e.After) }

// Pause is called after the first host, if others remain. It returns a PausedError unless the run may continue.
func (g Gate) Pause(after model.HostID) error {
	if !g.PauseAfterFirst || g.Ask != nil && g.Ask(fmt.Sprintf("%s is done. Continue with the other hosts?", after)) {
		return nil
	}
	return PausedError{after}
}

// CheckError means that the operator's command did not succeed in time.
type CheckError struct {
	Host    model.HostID
	Timeout time.Duration
	Last    string // how the last attempt ended, and the end of its output
}

func (e CheckError) Error() string {
	return fmt.Sprintf("the check did not pass for %s within %s: %s", e.Host, seconds.Seconds(e.Timeout), e.Last)
}

// Check repeats the command for a host until it succeeds. waiting receives the result of each failed attempt that differs from the
// previous one.
func (g Gate) Check(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, id model.HostID,
	waiting func(string)) error {
	if g.Command == "" {
		return nil
	}
	dir, err := tempdir.New()
	if err != nil {
		return fmt.Errorf("prepare the check: %w", err)
	}
	defer dir.Close()
	limited, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	config, node := filepath.Join(dir.Path, "kubeconfig"), ""
	if err := serveAPI(limited, ob, hosts, config, g.Timeout); err != nil {
		return fmt.Errorf("create a kubeconfig for the check: %w", err)
	}
	if ob.Have.At(id).Roles.Node() {
		node = string(id)
	}
	failed := CheckError{Host: id, Timeout: g.Timeout}
	for {
		output, err := g.attempt(limited, dir, "QUORATE_HOST="+string(id), "QUORATE_NODE="+node, "KUBECONFIG="+config)
		switch {
		case err == nil:
			return nil
		case limited.Err() == nil && failed.Last != err.Error()+output:
			failed.Last = err.Error() + output
			waiting(failed.Last)
		case failed.Last == "":
			failed.Last = "the command was still running" + output
		}
		if wait.Sleep(limited, retryAfter); ctx.Err() != nil {
			return ctx.Err()
		} else if limited.Err() != nil {
			return failed
		}
	}
}

// attempt runs the command once in the current directory, and returns the end of its output as a suffix for a message.
func (g Gate) attempt(ctx context.Context, dir *tempdir.Dir, env ...string) (string, error) {
	out, err := os.Create(filepath.Join(dir.Path, "output")) // a child process could keep a pipe open
	if err != nil {
		return "", err
	}
	defer out.Close()
	cmd := dir.Command(ctx, "sh", "-c", g.Command)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = "", append(os.Environ(), env...), out, out
	err = cmd.Run()
	end, n := make([]byte, 500), 0
	if info, err := out.Stat(); err == nil {
		n, _ = out.ReadAt(end, max(0, info.Size()-int64(len(end)))) // the output may be shorter
	}
	return strings.TrimSuffix(": "+strings.Join(strings.Fields(string(end[:n])), " "), ": "), err
}
