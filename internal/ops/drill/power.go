package drill

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"quorate.dev/quorate/internal/model"
)

// A powered-off host cannot undo its own fault. A local process that outlives quorate does so instead, and a marker file on another host
// lets "quorate drill undo" do it from any machine.

//go:embed power.sh
var powerScript string

// powerLimit is how long a power command may take.
const powerLimit = 2 * time.Minute

func (r *Runner) powerCommand(ctx context.Context, id model.HostID, args ...string) *exec.Cmd {
	h, _ := r.File.Host(string(id))
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c"}, args...)...)
	cmd.Env, cmd.WaitDelay = append(os.Environ(), "QUORATE_HOST="+h.Name, "QUORATE_ADDRESS="+h.Address), time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // it must survive Ctrl-C and a closed terminal
	return cmd
}

// powerOn runs the power-on command for host id, and removes its marker file from the host marked.
func (r *Runner) powerOn(ctx context.Context, id, marked model.HostID) error {
	power := r.File.Spec.Drills.Power
	if _, named := r.File.Host(string(id)); power == nil || !named {
		return fmt.Errorf("a marker file on %s shows that a drill powered off %q, and the cluster file has no command to power it on", marked, id)
	}
	ctx, cancel := context.WithTimeout(ctx, powerLimit)
	defer cancel()
	if out, err := r.powerCommand(ctx, id, power.On).CombinedOutput(); err != nil {
		return fmt.Errorf("spec.drills.power.on failed for %s (%w): %s", id, err, bytes.TrimSpace(out))
	}
	_, err := r.sh(ctx, marked, "remove a marker file", `rm -f "$AT_FAULTS/$1"`, string(id))
	return err
}

// markOff tests the power-on command for a host that is about to be powered off, and writes the marker file.
func (r *Runner) markOff(ctx context.Context, id, marked model.HostID) error {
	if err := r.powerOn(ctx, id, marked); err != nil {
		return fmt.Errorf("%w; it was not powered off", err)
	}
	_, err := r.sh(ctx, marked, "write a marker file", `umask 077; mkdir -p $AT_FAULTS && : >"$AT_FAULTS/$1"`, string(id))
	return err
}

func (r *Runner) holdOff(ctx context.Context, id model.HostID, made func()) error {
	power := r.File.Spec.Drills.Power
	cmd := r.powerCommand(context.WithoutCancel(ctx), id, powerScript, "quorate-drill", power.Off, power.On, fmt.Sprint(powerLimit.Seconds()))
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := cmp.Or(errIn, errOut); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	output, err := bufio.NewReader(out).ReadString('\n')
	if output == "\n" {
		made()
		<-ctx.Done()
	} else if err == nil {
		err = fmt.Errorf("for %s, spec.drills.power.off %s", id, strings.TrimSpace(output))
	}
	in.Close()
	if cmd.Wait() != nil {
		return errors.Join(err, fmt.Errorf("%s may still be off: spec.drills.power.on failed six times; power it on manually", id))
	}
	return err
}
