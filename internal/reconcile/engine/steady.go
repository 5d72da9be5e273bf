package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/seconds"
)

const (
	// steadyPause is the interval between observations during that time.
	steadyPause = 2 * time.Second
	// maxStarts is how often a run waits for that interval because a service is starting.
	maxStarts = 5
)

// steady tracks the API servers and etcd members that have served during this run. The value is when one stopped serving, or zero while
// it serves.
type steady map[served]time.Time

type served struct {
	host model.HostID
	what model.Component
}

func (s served) String() string {
	if s.what == model.Etcd {
		return string(s.host) + "'s etcd member"
	}
	return string(s.host) + "'s API server"
}

// now reports whether the component is serving, and whether it has been stopped or has left the cluster.
func (s served) now(h model.Host) (serves, gone bool) {
	gone = h.Up() && h.Components[s.what].Running.Is("")
	if s.what == model.Etcd {
		return h.Up() && h.Etcd.Healthy.Is(true) && h.Etcd.Member.Is(model.Voter),
			gone || h.Etcd.Member.Known() && !h.Etcd.Member.Is(model.Voter)
	}
	return h.Up() && h.Ready.Is(true), gone
}

// late returns the components that stopped serving less than limits.Steady ago, although no step affects them. Components that are no
// longer running are not waited for.
func (s steady) late(have model.Cluster, stops func(model.HostID, model.Cluster) bool, now time.Time) (late []served) {
	for _, id := range have.IDs() {
		h := have.Hosts[id]
		for _, v := range []model.Component{model.APIServer, model.Etcd} {
			at := served{id, v}
			since, was := s[at]
			serves, gone := at.now(h)
			switch {
			case serves:
				s[at] = time.Time{}
			case !was || stops(id, have):
			case gone:
				delete(s, at)
			case since.IsZero():
				s[at], late = now, append(late, at)
			case now.Sub(since) < limits.Stretch(limits.Steady):
				late = append(late, at)
			}
		}
	}
	return late
}

// holds reports whether new steps must wait. Once no step is running, it emits a note with the reason.
func (w *work) holds(have model.Cluster) bool {
	late := w.steady.late(have, w.stops, time.Now())
	if len(late) > 0 && len(w.active) == 0 && !w.waits {
		w.tell(Event{Kind: Note, Text: fmt.Sprintf("%s stopped responding; waiting up to %s before starting more steps",
			strings.Join(lists.Map(late, served.String), ", "), seconds.Seconds(limits.Stretch(limits.Steady)))})
	}
	w.waits = len(late) > 0 && (w.waits || len(w.active) == 0)
	return len(late) > 0
}

// awaitsStart reports whether a run with nothing left to start must observe again, because a service is starting. A step may restart one
// as a side effect, and the steps that need it are refused until it counts as running.
func (w *work) awaitsStart(ob *observe.Observation) bool {
	for _, f := range ob.Facts {
		for _, is := range f.Services {
			if starting(is) {
				w.starts++
				return w.starts <= maxStarts
			}
		}
	}
	return false
}

func starting(is service.State) bool { return !is.Up && !is.CrashLooping && (is.Young || is.Moving) }

// sparingKubelets leaves out the start of a kubelet that is already starting while another step runs on its host. That step may have
// restarted it as a side effect.
func (w *work) sparingKubelets(ob *observe.Observation, st plan.Stage) plan.Stage {
	st.Steps = lists.Where(st.Steps, func(s plan.Step) bool {
		a := s.About()
		hostIsBusy := slices.ContainsFunc(w.active, func(r *running) bool { return r.about.Host == a.Host })
		redundant := a.Kind == "run-kubelet" && hostIsBusy && starting(ob.Facts[a.Host].Services[model.Kubelet])
		return !redundant
	})
	return st
}

func (w *work) observeAgain(ctx context.Context) (*observe.Observation, error) {
	if err := pause(ctx, steadyPause); err != nil {
		return nil, err
	}
	return w.eyes.Glance(ctx, false)
}
