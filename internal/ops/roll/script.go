package roll

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

var (
	//go:embed state.sh
	stateScript string
	//go:embed attempt.sh
	attemptScript string
)

const (
	// unit runs both the script and the reboot, so that neither starts before that of a killed run has ended.
	unit       = "roll"
	scriptTime = 24 * time.Hour
	// nothingToDo is an exit status of a recipe's check.
	nothingToDo = 100
)

// ErrScript is wrapped by the error for a script that failed or was cut short.
var ErrScript = errors.New("the script")

// state is how far the roll has come on a host.
type state struct {
	boot           string
	running        bool
	rebootRequired bool
	attempts       int
	status, ranIn  string // the last attempt's exit status, or "" if it has none, and its boot ID
}

// rebootDue reports whether the host is to reboot, and has not done so since the script ran or, without one, since its turn began.
func (s state) rebootDue(policy, bootBefore string) bool {
	return s.boot == cmp.Or(s.ranIn, bootBefore) && (policy == Always || policy == IfNeeded && s.rebootRequired)
}

func (r *Roll) dir() string { return path.Join(r.seen.Goal.Layout.Own.Rolls, path.Base(r.record.ID)) }

func (r *Roll) stateOf(ctx context.Context, id model.HostID) (state, error) {
	a, err := host.Inspect(ctx, r.Hosts[id], host.Script{What: "read the state of the roll", Text: stateScript,
		Args: []string{r.dir(), r.Reboot}})
	if err != nil {
		return state{}, err
	}
	attempts, err := strconv.Atoi(a.Text("attempts"))
	return state{boot: a.Text("boot"), running: a.Text("running") != "", rebootRequired: a.Text("reboot") != "", attempts: attempts,
		status: a.Text("status"), ranIn: a.Text("ran-in")}, err
}

// needed reports whether there is anything to do on a host, or why the roll cannot work there.
func (r *Roll) needed(ctx context.Context, id model.HostID) (bool, error) {
	is, err := r.stateOf(ctx, id)
	own, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // a machine without it is not one of the hosts
	switch _, begun := r.record.Current[id]; {
	case err == nil && r.Reboot != Never && is.boot == strings.TrimSpace(string(own)):
		return false, errors.New("quorate is running on this host, and cannot reboot it; use another machine, or name only the other hosts")
	case begun:
		return true, nil
	case err != nil:
		return false, err
	case r.Recipe.Name == "":
		return r.hasScript() || is.rebootDue(r.Reboot, is.boot), nil
	}
	_, err = host.Output(ctx, r.Hosts[id], host.Script{What: "check " + r.Recipe.Name, Args: r.Args,
		Text: "exec >&2\nexport QUORATE_CHECK=1\n" + r.Recipe.For(r.seen.Goal, id)})
	if exit, failed := errors.AsType[*host.ExitError](err); failed && exit.Code == nothingToDo {
		return false, nil
	}
	return true, remote.WithStderr(err)
}

// awaitIdle waits until a host responds, and neither its script nor its shutdown is running.
func (r *Roll) awaitIdle(ctx context.Context, id model.HostID, waiting func(error)) (is state, err error) {
	for {
		err = poll(ctx, r.BootTimeout, waiting, func() (err error) {
			is, err = r.stateOf(ctx, id)
			return err
		})
		if err != nil {
			return is, fmt.Errorf("did not come back within %s: %w", seconds.Seconds(r.BootTimeout), err)
		}
		if !is.running || !wait.Sleep(ctx, time.Second) {
			return is, ctx.Err()
		}
		waiting(errors.New("its script or its shutdown is still running"))
	}
}

// runScript makes one attempt. The result is read from the host, because the script may break the connection.
func (r *Roll) runScript(ctx context.Context, id model.HostID, attempt int, waiting func(error)) (state, error) {
	text := r.Script
	if r.Recipe.Name != "" {
		text = r.Recipe.For(r.seen.Goal, id)
	}
	if attempt > 1 {
		r.Engine.Say("%s: running the script again (attempt %d)", id, attempt)
	}
	defer remote.DrainVoter(ctx, r.env(id), id)()
	limited, cancel := context.WithTimeout(ctx, scriptTime)
	defer cancel()
	args := append([]string{path.Join(r.dir(), strconv.Itoa(attempt)), string(id), text}, r.Args...)
	_, failed := host.Output(limited, r.Hosts[id], host.Script{What: "run the script", Unit: unit,
		Text: "set -- " + strings.Join(lists.Map(args, host.Quote), " ") + "\n" + attemptScript})
	is, err := r.awaitIdle(ctx, id, waiting)
	if err != nil {
		return is, err
	}
	if is.attempts < attempt {
		return is, errors.Join(errors.New("the script has not started"), failed)
	}
	return is, r.result(ctx, id, is)
}

// result copies the end of the last attempt's output to this machine, and returns an error unless the attempt succeeded.
func (r *Roll) result(ctx context.Context, id model.HostID, is state) error {
	file := path.Join(r.dir(), strconv.Itoa(is.attempts), "output")
	output, err := host.Output(ctx, r.Hosts[id], host.Script{What: "read the output", Text: `tail -c 1048576 "$1"`, Args: []string{file}})
	saved := ""
	if err == nil {
		saved, err = r.Save(fmt.Sprintf("%s/%s.%d.log", path.Base(r.dir()), id, is.attempts), []byte(output+"\n"))
	}
	if err != nil {
		r.Engine.Say("warning: %s: could not copy the script's output, %s: %v", id, file, err)
	} else {
		r.Engine.Say("%s: the script's output is in %s", id, saved)
	}
	lines := strings.Split(output, "\n")
	last := strings.TrimRight("\n  "+strings.Join(lines[max(0, len(lines)-10):], "\n  "), "\n ")
	switch is.status {
	case "0":
		return nil
	case "":
		return fmt.Errorf("%w was cut short%s", ErrScript, last)
	}
	return fmt.Errorf("%w exited with %s%s", ErrScript, is.status, last)
}
