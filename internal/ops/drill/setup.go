package drill

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// Setup is an observation, plus the other facts that a drill needs.
type Setup struct {
	*observe.Observation
	HostInfos  map[model.HostID]HostInfo
	Leases     map[model.Component]Lease
	DNS        map[model.HostID][]string // the UIDs of CoreDNS's pods
	DNSImage   string
	DNSNoticed time.Duration // the time until an unresponsive CoreDNS pod becomes unready
	LocalLB    component.FailoverTimes
	// Flaws are the reasons why the cluster is not healthy.
	Flaws []string

	held      time.Duration // see Runner.For
	readLease func(context.Context, model.Component) (Lease, error)
}

// HostInfo is what a host reports about itself.
type HostInfo struct {
	Container, NFT bool
	Boot           string
	Settings       map[string]string // the timeouts of its running processes, by keys like "etcd/election-timeout"
}

//go:embed hostinfo.sh
var hostInfoScript string

// Survey observes the cluster.
func (r *Runner) Survey(ctx context.Context) (*Setup, error) {
	ob, err := r.Engine.Observe(ctx)
	if err != nil {
		return nil, err
	}
	if why := feature.Drills.VersionRefusal(ob.Goal.File.Spec.Kubernetes.Version); why != "" {
		return nil, errors.New(why)
	}
	setup := &Setup{Observation: ob, HostInfos: map[model.HostID]HostInfo{}, Leases: map[model.Component]Lease{},
		held:  r.For,
		DNS:   map[model.HostID][]string{},
		Flaws: status.Of(ob, nil, "not planned", time.Now()).Failures()}
	if setup.LocalLB, err = component.FailoverTimesOf(ob.Goal.Base); err != nil {
		return nil, err
	}
	var mu sync.Mutex
	host.Each(ob.LoggedIn(), func(_ int, id model.HostID) {
		var args []string
		for _, v := range append([]model.Component{model.Etcd, model.APIServer}, leased...) {
			if pid := ob.Facts[id].Services[v].PID; pid > 0 {
				args = append(args, v.String(), strconv.Itoa(pid))
			}
		}
		out, err := r.sh(ctx, id, "read its timeouts", hostInfoScript, args...)
		mu.Lock()
		defer mu.Unlock()
		if setup.flaw(err) {
			return
		}
		is := service.Pairs(out, "=")
		setup.HostInfos[id] = HostInfo{Container: is["container"] != "", NFT: is["nft"] != "", Boot: is["boot"], Settings: is}
		if is["left"] != "" {
			setup.flaw(fmt.Errorf("%s has drill state; unless a drill is running, run quorate drill undo", id))
		}
		if out := ob.Facts[id].Balancer.Out; len(out) > 0 {
			setup.flaw(fmt.Errorf("the load balancer on %s has %s out of rotation", id, strings.Join(out, ", ")))
		}
	})
	if api := r.Engine.AnyAPI(ctx, ob); api == nil {
		setup.flaw(errors.New("no API server could be queried"))
	} else {
		setup.readLease = func(ctx context.Context, v model.Component) (Lease, error) { return leaseOf(ctx, api, v) }
		leadersErr := setup.queryLeaders(ctx)
		dnsErr := setup.queryDNS(ctx, api) // does not depend on the leaders
		setup.flaw(cmp.Or(leadersErr, dnsErr))
	}
	return setup, ctx.Err()
}

func (setup *Setup) flaw(err error) bool {
	if err != nil {
		setup.Flaws = append(setup.Flaws, err.Error())
	}
	return err != nil
}

// cpuPressure returns the host with the highest CPU pressure since an earlier observation, among those whose kernel reports it.
func (setup *Setup) cpuPressure(before *Setup) (most *CPUPressure) {
	for _, id := range slices.Sorted(maps.Keys(setup.HostInfos)) {
		is, was := setup.HostInfos[id], before.HostInfos[id]
		since := func(key string) time.Duration {
			to, err := time.ParseDuration(is.Settings[key])
			from, errFrom := time.ParseDuration(was.Settings[key])
			if err != nil || errFrom != nil || is.Boot != was.Boot {
				return 0
			}
			return to - from
		}
		if up, waited := since("up"), since("waited"); up > 0 && waited > 0 {
			if percent := min(100, int(100*waited/up)); most == nil || percent > most.Percent {
				most = &CPUPressure{id, percent}
			}
		}
	}
	return most
}

// queryDNS queries where CoreDNS runs.
func (setup *Setup) queryDNS(ctx context.Context, api *kubeapi.Client) error {
	pods, err := api.DNSPods(ctx)
	for _, p := range lists.Where(pods, isActive) {
		if c := p.Spec.Containers[0]; !kubeapi.PodReady(&p) {
			setup.flaw(fmt.Errorf("the pod %s is not ready", p.Name))
		} else if id := model.HostID(p.Spec.NodeName); c.Name == "coredns" {
			setup.DNS[id], setup.DNSImage = append(setup.DNS[id], string(p.UID)), c.Image
			if probe := cmp.Or(c.ReadinessProbe, c.LivenessProbe); probe != nil {
				setup.DNSNoticed = time.Duration((probe.FailureThreshold+1)*max(probe.PeriodSeconds, probe.TimeoutSeconds)) * time.Second
			}
		}
	}
	return err
}

const system = "/namespaces/kube-system/"

// podsOf returns the active pods with a label in kube-system.
func podsOf(ctx context.Context, api *kubeapi.Client, label string) ([]corev1.Pod, error) {
	return kubeapi.List(ctx, api.Raw, "/api/v1"+system+"pods", map[string]string{"labelSelector": label}, isActive)
}

// isActive reports whether a pod is neither terminating nor completed.
func isActive(p corev1.Pod) bool {
	return p.DeletionTimestamp == nil && p.Status.Phase != corev1.PodFailed && p.Status.Phase != corev1.PodSucceeded
}

// timeout returns the longest value of a flag among a component's processes. A bare number is in milliseconds, as in etcd.
func (setup *Setup) timeout(v model.Component, flag string, unset time.Duration) (longest time.Duration) {
	for id, is := range setup.HostInfos {
		if text := is.Settings[v.String()+"/"+flag]; setup.Have.At(id).Runs(v) {
			d, err := time.ParseDuration(text)
			if err != nil {
				d, _ = time.ParseDuration(text + "ms")
			}
			longest = max(longest, cmp.Or(d, unset))
		}
	}
	return cmp.Or(longest, unset)
}

// The roles by which a drill can select a host.
const (
	leader   = "leader"
	follower = "follower"
	worker   = "worker"
	vip      = "vip"
)

// hostOf resolves a host name or role, or the default role if none is given.
func (setup *Setup) hostOf(name, usual string) (model.HostID, error) {
	if setup.Goal.Hosts[model.HostID(name)] != nil {
		return model.HostID(name), nil
	}
	isControlPlane := func(id model.HostID) bool { return setup.Have.Hosts[id].Roles.Has(model.ControlPlane) }
	follows := cmp.Or(setup.last(func(id model.HostID) bool { return isControlPlane(id) && id != setup.Have.Leader }),
		setup.last(isControlPlane))
	role, known := map[string]struct {
		id   model.HostID
		what string
	}{
		leader:        {setup.Have.Leader, "be the etcd leader"},
		follower:      {follows, "be a control plane node"},
		worker:        {setup.last(func(id model.HostID) bool { return setup.Have.Hosts[id].Roles == model.Worker }), "be a dedicated worker"},
		vip:           {setup.holder(), "hold a virtual IP"},
		"balancer":    {cmp.Or(setup.holder(), follows), "be a control plane node"},
		"controllers": {setup.Leases[model.ControllerManager].Holder, "run the leading controller-manager"},
		"scheduler":   {setup.Leases[model.Scheduler].Holder, "run the leading scheduler"},
		"coredns":     {setup.last(func(id model.HostID) bool { return len(setup.DNS[id]) > 0 }), "run CoreDNS"},
	}[cmp.Or(name, usual)]
	switch {
	case !known:
		return "", fmt.Errorf("%q is neither a host in the file nor one of leader, follower, worker, vip", name)
	case setup.Goal.Hosts[role.id] == nil:
		return "", fmt.Errorf("no host in the file was observed to %s", role.what)
	}
	return role.id, nil
}

// last returns the last host in the file that satisfies a predicate, or "".
func (setup *Setup) last(is func(model.HostID) bool) model.HostID {
	for _, id := range slices.Backward(setup.Goal.IDs()) {
		if is(id) {
			return id
		}
	}
	return ""
}

// holder returns the host that holds the virtual IP.
func (setup *Setup) holder() model.HostID {
	return setup.last(func(id model.HostID) bool {
		return slices.Contains(setup.Facts[id].Addresses, setup.Goal.File.Spec.VIPAddress())
	})
}

// probeHost picks the host to probe from, preferably a worker without a fault.
func (setup *Setup) probeHost(faults []Fault) model.HostID {
	unfit := func(id model.HostID) int {
		roles := setup.Have.Hosts[id].Roles
		return 4*model.Ordinal(!roles.Node()) + 2*model.Ordinal(hit(faults, id)) + model.Ordinal(roles != model.Worker)
	}
	return slices.MinFunc(setup.Goal.IDs(), func(a, b model.HostID) int { return unfit(a) - unfit(b) })
}

func hit(faults []Fault, id model.HostID) bool {
	return slices.ContainsFunc(faults, func(f Fault) bool { return f.Host == id })
}
