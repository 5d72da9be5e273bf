package drill

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"strings"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/seconds"
	"quorate.dev/quorate/internal/util/wait"
)

// Lease is the leader election lease of the controller manager or scheduler.
type Lease struct {
	Holder  model.HostID
	For     time.Duration
	renewed string
}

// leased are the components that elect a leader.
var leased = []model.Component{model.ControllerManager, model.Scheduler}

func leaseOf(ctx context.Context, api *kubeapi.Client, v model.Component) (Lease, error) {
	var l struct {
		Spec struct {
			HolderIdentity, RenewTime string
			LeaseDurationSeconds      int
		}
	}
	err := api.Read(ctx, "/apis/coordination.k8s.io/v1"+system+"leases/"+v.String(), nil, &l)
	name, _, _ := strings.Cut(l.Spec.HolderIdentity, "_")
	return Lease{model.HostID(name), time.Duration(l.Spec.LeaseDurationSeconds) * time.Second, l.Spec.RenewTime}, err
}

// queryLeaders reads the leases.
func (setup *Setup) queryLeaders(ctx context.Context) error {
	for _, v := range leased {
		l, err := setup.readLease(ctx, v)
		if errors.Is(err, fs.ErrNotExist) { // leader election is off
			continue
		} else if err != nil {
			return err
		}
		for id, is := range setup.HostInfos { // a lease names the hostname, which may differ from the node name
			if is.Settings["name"] == string(l.Holder) {
				l.Holder = id
				break
			}
		}
		if setup.elects(v) {
			setup.Leases[v] = l
		}
	}
	return nil
}

// elects reports whether a component uses its lease. The lease remains when leader election is switched off.
func (setup *Setup) elects(v model.Component) bool {
	return setup.last(func(id model.HostID) bool {
		return setup.Have.At(id).Runs(v) && setup.HostInfos[id].Settings[v.String()+"/leader-elect"] != "false"
	}) != ""
}

// awaitLeaders waits until every lease has been renewed, and records its holder. After a leader restarts, its lease names the previous
// process until it expires. A drill that began then would take that host for the leader, and blame the election on its fault.
func (setup *Setup) awaitLeaders(ctx context.Context) error {
	before := maps.Clone(setup.Leases)
	for end := time.Now().Add(aftermath); wait.Sleep(ctx, every); {
		err, late := setup.queryLeaders(ctx), time.Now().After(end)
		for _, v := range leased {
			switch l, elected := setup.Leases[v]; {
			case err != nil || !elected || l.Holder != "" && l.renewed != before[v].renewed:
			case late && v == model.Scheduler: // its configuration file can switch leader election off, or name another lease
				delete(setup.Leases, v)
			default:
				err = fmt.Errorf("no %s has renewed its lease in %s", v, seconds.Seconds(aftermath))
			}
		}
		if err == nil || late {
			return err
		}
	}
	return ctx.Err()
}

// deposed finds the processes that have lost their lease since an earlier observation. They look healthy until they notice, and
// then exit.
func (setup *Setup) deposed(before *Setup) (messages []string) {
	for _, v := range leased {
		led := before.Leases[v].Holder
		lease, read := setup.Leases[v]
		if pid := setup.Facts[led].Services[v].PID; read && pid > 0 && pid == before.Facts[led].Services[v].PID && led != lease.Holder &&
			setup.HostInfos[led].Boot == before.HostInfos[led].Boot {
			messages = append(messages, fmt.Sprintf("%s on %s has lost its lease and has not restarted yet", v, led))
		}
	}
	return messages
}
