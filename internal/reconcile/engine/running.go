package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/collect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/util/limits"
)

const (
	pollEvery = 250 * time.Millisecond
	// pollMost is the longest pause between observations. Up to this limit, the pause equals the time that the last one took, because a
	// slow host is busy.
	pollMost = 10 * time.Second
)

// running is a step in progress. The fields that its goroutine writes are guarded by work.mu.
type running struct {
	step     step.Action
	env      remote.Env
	about    plan.About
	risk     plan.Risk // as assessed before it started
	begun    time.Time
	limit    time.Duration             // the timeout for Do
	waits    atomic.Bool               // Do has returned remote.ErrNotYet
	drop     context.CancelCauseFunc   // cancels it with a cause
	exits    [model.NumComponents]int  // the restart counts of the host's services before it started
	looping  [model.NumComponents]bool // they were crash looping then, and may have exited again before the step changed them
	dnsExits int                       // the same for CoreDNS
	did      bool                      // Do succeeded, and the effect is pending
	err      error                     // why it failed
	wait     wait
	quiet    context.CancelFunc // ends its Waiting events
}

// inVainError is why a step that is still retrying can no longer succeed.
type inVainError struct{ error }

func (i inVainError) Unwrap() error { return i.error }

// Do runs a single step without waiting for its effect, for callers that observe between steps.
func (e *Engine) Do(ctx context.Context, ob *observe.Observation, s plan.Step) error {
	a, ok := s.(step.Action)
	if !ok {
		return fmt.Errorf("%s: %s: this step can be planned but is not implemented yet", s.About().Host, s.About().Title)
	}
	return e.do(ctx, &running{step: a, about: s.About(), env: e.env(ob, s.About().Host), limit: e.limit(s.About())})
}

func (e *Engine) limit(a plan.About) time.Duration {
	switch a.Limit {
	case plan.DownloadLimit:
		return limits.DownloadStep
	case plan.CopyLimit:
		return limits.CopyStep
	case plan.TrialLimit:
		return 2 * limits.Step
	case plan.DrainLimit:
		return limits.Step + e.DrainTime
	}
	return limits.Step
}

// missing describes the part of a step's effect that has not been observed yet. If there are no words for it, fields lists the fields
// of the model that differ.
func missing(s plan.Step, have model.Cluster) (words, fields string) {
	id := s.About().Host
	want := have.Only(id)
	s.Effect(&want)
	var out []string
	for _, name := range slices.Sorted(maps.Keys(want.Addons)) {
		switch is, w := have.Addons[name], want.Addons[name]; {
		case model.Same(is, w):
		case !is.Known():
			out = append(out, fmt.Sprintf("the state of %s is %s", name, is))
		case is.Is(model.Installed{}):
			out = append(out, name+" is not installed yet")
		case w.Is(model.Installed{}):
			out = append(out, name+" is still installed")
		case is.Or(model.Installed{}).Digest == w.Or(model.Installed{}).Digest:
			out = append(out, name+" is applied, but not all of its pods are ready")
		case is.Why() != "":
			out = append(out, name+" still "+is.Why())
		default:
			out = append(out, name+" in the cluster still differs from what was applied")
		}
	}
	for v := range model.NumComponents {
		switch is, w := have.Hosts[id].Components[v].Running, want.Hosts[id].Components[v].Running; {
		case model.Same(is, w):
		case !is.Known():
			out = append(out, fmt.Sprintf("the state of %s is %s", v, is))
		case is.Is(""):
			out = append(out, v.String()+" is not running")
		case w.Is(""):
			out = append(out, v.String()+" is still running")
		default:
			out = append(out, v.String()+" is running, but not with the files that were written for it")
		}
	}
	if words = cmp.Or(strings.Join(out, ", "), notServing(have.Hosts[id], want.Hosts[id])); words != "" {
		return words, ""
	}
	return "", model.Difference(have.Hosts[id], want.Hosts[id])
}

// notServing describes what is missing on a host whose components are all running, or returns "".
func notServing(is, want model.Host) string {
	for _, c := range []struct {
		is, want model.Known[bool]
		text     string
	}{
		{is.Etcd.Healthy, want.Etcd.Healthy, "etcd is running, but is not healthy"},
		{is.Ready, want.Ready, "kube-apiserver is running, but is not ready"},
		{is.Node.Registered, want.Node.Registered, "the kubelet has not registered its node"},
		{is.Node.Ready, want.Node.Ready, "the node is not Ready"},
		{model.Is(!is.KubeletSettings.Failing), model.Is(!want.KubeletSettings.Failing), "the node is not Ready or its kubelet keeps exiting"},
		{is.Node.Configured, want.Node.Configured, "the node is still cordoned, or its pod CIDR, labels or taints differ"},
		{model.Is(is.KubeVIP.Running), model.Is(want.KubeVIP.Running), "kube-vip is not running"},
		{model.Is(!is.KubeVIP.Expired), model.Is(!want.KubeVIP.Expired), "the client certificate in kube-vip's kubeconfig has expired"},
	} {
		if c.is.Is(false) && c.want.Is(true) {
			return c.text
		}
	}
	return ""
}

type diagnoser interface {
	Diagnose(context.Context, remote.Env) string
}

// explain adds the host's diagnostics to the step's error.
func (r *running) explain(ctx context.Context) {
	d, ok := r.step.(diagnoser)
	if !ok || ctx.Err() != nil || errors.Is(r.err, host.ErrUnreachable) {
		return
	}
	ctx, cancel := limits.With(ctx, limits.Explain)
	defer cancel()
	if text := strings.TrimSpace(d.Diagnose(ctx, r.env)); text != "" {
		r.err = fmt.Errorf("%w\n%s", r.err, text)
		if errors.Is(r.err, errCrashLoop) && strings.Contains(text, "no space left on device") {
			r.err = finalError{r.err}
		}
	}
}

func (e *Engine) env(ob *observe.Observation, id model.HostID) remote.Env {
	f := ob.Facts[id]
	recovery, _ := ob.RecoveryOn(id)
	return remote.Env{
		Host: e.observer.Hosts[id], Goal: ob.Goal.On(id), Have: ob.Have, Files: f.Files, Shared: ob.Shared, Joined: ob.Joined(id),
		KubeletLostFiles: len(f.KubeletFiles.Lost) > 0,
		CrashLooping:     f.CrashLooping, Listed: ob.Etcd.Members, Past: ob.Past(), DataOf: f.DataOf, LivingEtcd: ob.LiveEtcd(),
		Fence: ob.Fence(id), Recovery: recovery, Depot: &e.depot, KubeletCert: f.KubeletCert, Trusted: f.Trusted,
		KubeletEmbedded: f.KubeletEmbedded, KubeletServing: f.KubeletServing, KubeVIPToReissue: f.KubeVIPToReissue(ob.Shared),
		Drain: remote.Draining{Until: time.Now().Add(e.DrainTime), Force: e.ForceDrain},
		Departed: func(ctx context.Context, c *kubeapi.Client) ([]kubeapi.Departed, error) {
			return collect.Departed(ctx, c, ob.Goal.File)
		},
		Inventories: ob.Inventories(), At: ob.HostAt, Source: ob.InClusterTime(e.Source),
		On:  func(at model.HostID) host.Host { return e.observer.Hosts[at] },
		API: e.apiFor(ob, id, func() model.Cluster { return cmp.Or(e.LastObserved(), ob).Have }),
		Etcd: func(ctx context.Context) (*etcd.Client, error) {
			if at := otherVoter(ob, id); at != "" {
				return e.observer.Etcd(ctx, e.observer.Hosts[at], ob.ForQueries())
			}
			return nil, errors.New("no other etcd member that has quorum responds")
		},
		EtcdOn: func(ctx context.Context, at model.HostID) (*etcd.Client, error) {
			h, ok := e.observer.Hosts[at]
			if !ok {
				return nil, fmt.Errorf("%s is not connected", at)
			}
			return e.observer.Etcd(ctx, h, ob.ForQueries())
		},
		Say:  e.Say,
		Keep: func(path, at string) { e.tell(kept(id, path, at)) },
	}
}

// Env returns the environment for work that belongs to no step and no host.
func (e *Engine) Env(ob *observe.Observation) remote.Env { return e.env(ob, "") }

// EnvOn returns the environment for work on a host that belongs to no step.
func (e *Engine) EnvOn(ob *observe.Observation, id model.HostID) remote.Env { return e.env(ob, id) }

// otherVoter returns a host other than id whose etcd member is a healthy voter, or "". It prefers one that has responded to a client,
// because a member that has just started can pass its health check seconds before it serves clients.
func otherVoter(ob *observe.Observation, id model.HostID) (fallback model.HostID) {
	for _, at := range ob.Have.Critical() {
		member := ob.Have.Hosts[at].Etcd
		facts, inspected := ob.Facts[at]
		unconnected := ob.Have.Hosts[at].Unlisted && (!inspected || facts.Err != nil) // its status came through another host
		if at == id || unconnected || ob.Overdue(at) || !member.Healthy.Is(true) || !member.Member.Is(model.Voter) {
			continue
		}
		if _, responded := ob.Etcd.Status[at]; responded {
			return at
		}
		fallback = cmp.Or(fallback, at)
	}
	return fallback
}
