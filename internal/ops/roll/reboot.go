package roll

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step/run"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

//go:embed reboot.sh
var rebootText string

// rebootRefused is an exit status of reboot.sh. Any other failure may be due to the shutdown itself.
const rebootRefused = 90

var errStillUp = errors.New("it has not shut down yet")

var stopOrder = []model.Component{model.Scheduler, model.ControllerManager, model.APIServer, model.Etcd, model.Balancer}

func rebootScript(at layout.Layout, kubeVIP, gated bool) string {
	move := ""
	if kubeVIP {
		move = run.ReleaseKubeVIPScript
	}
	if gated {
		move += "(\n" + component.GatePod(at) + ")\n"
	}
	return at.Script("move_clients() (\n" + move + remote.LingerScript + ")\nstop_pods() {\n" + remote.StopPodsScript + "}\n" + rebootText)
}

// gated reports whether a packet filter must keep clients away from a host's API server while it is not ready.
func (r *Roll) gated(id model.HostID) bool {
	c := r.seen.Have
	return c.Origins.Adopted() && c.Hosts[id].Roles.Has(model.ControlPlane) && len(lists.Without(c.Serving(), one(id))) > 0
}

// wouldComeBack examines a host again just before its reboot, if the plan has warned of it, or if others depend on it: the script may have
// repaired a fault, or caused one.
func (r *Roll) wouldComeBack(ctx context.Context, id model.HostID) error {
	warned, critical := r.Change.WarnsOf(id), r.seen.Have.IsCritical(id)
	if !warned && !critical {
		return nil
	}

	ob := *r.seen  // the other hosts of the batch share the original
	if !critical { // otherwise, recheck has just observed it
		facts := inspect.Probe(ctx, r.Hosts[id], ob.Goal, id, limits.SlowProbe)
		if facts.Err != nil {
			return facts.Err
		}
		ob.Facts = maps.Clone(ob.Facts)
		ob.Facts[id] = facts
	}

	reboot := r.turn(id)
	reboot.disturbs = plan.Disturbance{Reboots: true}
	return r.CheckStep(ctx, &ob, reboot)
}

// reboot moves a host's clients away, reboots it, and waits until it responds with another boot ID.
func (r *Roll) reboot(ctx context.Context, id model.HostID, boot string, waiting func(error)) error {
	e, at := r.env(id), r.seen.Goal.LayoutOn(id)
	var pods, units []string
	for _, v := range stopOrder {
		if is := r.seen.Facts[id].Services[v]; is.Pod {
			pods = append(pods, at.Unit(v))
		} else if is.Installed && e.Have.IsCritical(id) {
			units = append(units, at.Unit(v))
		}
	}
	defer remote.DrainVoter(ctx, e, id)()
	_, failed := host.Output(ctx, e.Host, host.Script{What: "reboot", Unit: unit,
		Text: rebootScript(at, run.SharesKubeVIP(e.Have, id), r.gated(id)),
		Args: []string{boot, strings.Join(pods, " "), strings.Join(units, " ")}})
	if exit, is := errors.AsType[*host.ExitError](failed); is && exit.Code == rebootRefused {
		return remote.WithStderr(failed)
	}
	err := poll(ctx, r.BootTimeout, waiting, func() error {
		is, err := r.stateOf(ctx, id)
		if err == nil && is.boot == boot {
			return errStillUp
		}
		return err
	})
	if errors.Is(err, errStillUp) { // only now is it known that the shutdown did not cause that failure
		return errors.Join(fmt.Errorf("did not shut down within %s", seconds.Seconds(r.BootTimeout)), failed)
	} else if err != nil {
		return fmt.Errorf("did not come back within %s: %w", seconds.Seconds(r.BootTimeout), err)
	}
	if r.gated(id) && len(pods) > 0 { // an API server listens some seconds before it is ready
		unlessListening := at.Script(`! ss -ltn "sport = :$PORT_API_SERVER" | grep -q LISTEN || exit 0` + "\n")
		if err := remote.RunGated(ctx, e, unlessListening+component.GatePod(at)); err != nil {
			r.Engine.Say("%s: requests may reach its API server before it is ready: %v", id, err)
		}
	}
	return nil
}
