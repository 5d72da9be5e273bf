package doctor

import (
	"context"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/lists"
)

// hostFaults are the checks that can refuse a step, by name. Those that need only the observation, such as the clock, are preconditions of
// the steps, and those that concern new pods are in AssessEvictions.
var hostFaults = map[string]func(*Seen, model.HostID) []fault{
	"disk": (*Seen).fullDisks, "runtime": (*Seen).unusableRuntime, "swap": (*Seen).anySwap, "cgroup-driver": (*Seen).cgroupDriver,
	"files": (*Seen).kubeletFlags, "checkpoint": (*Seen).damagedCheckpoints, "force-new-cluster": (*Seen).forcesNewCluster,
	"certificates": (*Seen).expiredCertificates,
}

// planned is a step, with the state of its host.
type planned struct {
	plan.About
	observed, before, during, after model.Host
}

// stepsOn returns the steps of a plan on one host.
func stepsOn(p plan.Plan, id model.HostID) (steps []planned) {
	before := p.Have
	for _, st := range p.Stages {
		for _, s := range lists.Where(st.Steps, func(s plan.Step) bool { return s.About().Host == id }) {
			during, after := before.Only(id), before.Only(id)
			s.Interim(&during)
			s.Effect(&after)
			steps = append(steps, planned{s.About(), p.Have.Hosts[id], before.Hosts[id], during.Hosts[id], after.Hosts[id]})
		}
		before = st.After
	}
	return steps
}

// starts reports whether the step starts or restarts a component.
func (p planned) starts(v model.Component) bool {
	if p.Reboots { // a script may have stopped it
		return p.after.Runs(v) || p.after.Components[v].Disk.Not("")
	}
	return p.after.Runs(v) && (p.Restarts[v] || !p.during.Runs(v))
}

func (p planned) restarts(v model.Component) bool { return p.starts(v) && p.before.Runs(v) }

func (p planned) needsRuntime() bool {
	return p.Kind == "images" || p.Drains || p.starts(model.Kubelet) || p.anyPod(p.starts)
}

// anyPod reports whether so holds for a component that is a static pod.
func (p planned) anyPod(so func(model.Component) bool) bool {
	for v := range model.NumComponents {
		if p.after.Components[v].Pod && so(v) {
			return true
		}
	}
	return false
}

// writes returns the directories in which the step needs space. Starting a stopped component other than etcd is always worth a try: the
// kubelet, for one, frees space.
func (p planned) writes(at layout.Layout) (dirs []string) {
	switch {
	case p.Reboots && p.restarts(model.Etcd): // elsewhere, a reboot may be what frees space, or repairs a read-only file system
		return []string{at.Etcd.Data}
	case p.Reboots:
		return nil
	case p.Kind == "binaries", p.Kind == "spares":
		return []string{at.Own.State}
	case p.Kind == "images" && p.before.Images.Known(): // a stopped runtime may well have them all
		return []string{at.Own.State, at.Containerd.Root}
	case p.starts(model.Etcd):
		dirs = append(dirs, at.Etcd.Data)
	}
	if p.anyPod(p.restarts) || p.restarts(model.Containerd) {
		dirs = append(dirs, at.Containerd.Root, at.Kubelet.PodLogs)
	}
	for v := range model.NumComponents {
		if p.restarts(v) {
			dirs = append(dirs, at.Kubernetes, at.Own.Run)
		}
		if p.restarts(v) && p.before.Origin.Found() { // its files are backed up first
			dirs = append(dirs, at.Own.State)
		}
	}
	return dirs
}

// Examine looks for faults on the hosts that a plan changes and, if it drains a node, on those that may get its pods. It skips new hosts,
// which have the preflight checks, and hosts that are being removed, because that may be the repair.
func Examine(ctx context.Context, ob *observe.Observation, hosts map[model.HostID]host.Host, p plan.Plan) *Seen {
	changed, drains := map[model.HostID]bool{}, false
	reboots := p.Any(func(s plan.Step, _ model.Cluster) bool { return s.About().Reboots })
	for _, st := range p.Stages {
		for _, about := range lists.Map(st.Steps, plan.Step.About) {
			changed[about.Host], drains = true, drains || about.Drains
		}
	}
	ids := lists.Where(ob.LoggedIn(), func(id model.HostID) bool {
		return (changed[id] || drains) && hosts[id] != nil && (ob.Facts[id].Marker != "" || ob.Have.Hosts[id].Origin.Found())
	})
	s := &Seen{Observation: ob, hosts: map[model.HostID]host.Reply{}, processes: map[model.HostID]*processes{}}
	replies, running, errs := make([]host.Reply, len(ids)), make([]*processes, len(ids)), make([]error, len(ids))
	host.Each(ids, func(i int, id model.HostID) {
		script := host.Script{What: "check disks and the runtime",
			Text: ob.Goal.LayoutOn(id).Script(faultsText + checkpointText + forceNewText + "frame_end\n")}
		adopted := ob.Have.Hosts[id].Origin.Found() || ob.Goal.Host(id).Services[model.Containerd].IsAdopted()
		if replies[i], errs[i] = host.Inspect(ctx, hosts[id], script); errs[i] == nil && (adopted || reboots) {
			running[i], errs[i] = s.queryProcesses(ctx, hosts[id], id)
		}
	})
	for i, id := range ids {
		if errs[i] != nil {
			s.unknown = append(s.unknown, "the disks, the runtime and the configuration files of "+string(id)+" could not be checked: "+
				host.Reason(errs[i], string(id)))
		}
		s.hosts[id] = replies[i] // even an empty one, because the observation alone shows some faults
		s.processes[id] = running[i]
	}
	return s
}

// Unchecked returns what Examine could not check.
func (s *Seen) Unchecked() []string { return s.unknown }

// lasting returns the faults of a host that a plan does not repair, except for those of the ignored checks.
func (s *Seen) lasting(p plan.Plan, id model.HostID, ignored []string) (faults []fault) {
	if _, examined := s.hosts[id]; !examined || slices.Contains(ignored, "all") {
		return nil
	}
	for _, name := range lists.Without(slices.Sorted(maps.Keys(hostFaults)), ignored) {
		for _, f := range hostFaults[name](s, id) {
			f.check = name
			faults = append(faults, f)
		}
	}
	return slices.DeleteFunc(faults, func(f fault) bool {
		return f.inRuntime && slices.ContainsFunc(stepsOn(p, id), func(step planned) bool { return step.starts(model.Containerd) })
	})
}

// Refusals returns, for each fault, the first step of a plan that it would cause to fail.
func (s *Seen) Refusals(p plan.Plan, ignored []string) []plan.Refused {
	refused, _ := s.failingSteps(p, ignored)
	return refused
}

// Warnings returns the reboots that will be refused, unless their step repairs the fault first.
func (s *Seen) Warnings(p plan.Plan, ignored []string) []plan.Refused {
	_, warned := s.failingSteps(p, ignored)
	return warned
}

func (s *Seen) failingSteps(p plan.Plan, ignored []string) (refused, warned []plan.Refused) {
	for _, id := range s.LoggedIn() {
		for _, f := range s.lasting(p, id, ignored) {
			steps := stepsOn(p, id)
			first, fails := lists.Find(steps, f.fails)
			if !fails {
				continue
			}

			err := model.Problem{Check: f.check, What: f.problem,
				Fix: f.fix + " (apply, roll and rotate skip this check with --ignore-host-checks " + f.check + ")"}
			repair, mayRepair := lists.Find(steps, func(step planned) bool { return step.MayRepair })
			switch {
			case !mayRepair || f.losesData:
				refused = append(refused, plan.Refused{Step: first.About, Err: plan.OperatorError{Err: err}})
			case f.fails(repair):
				warned = append(warned, plan.Refused{Step: repair.About, Err: err})
			}
		}
	}
	return refused, warned
}
