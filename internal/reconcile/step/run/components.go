package run

import "quorate.dev/quorate/internal/model"

// traits describes one component for Step and the rules: its preconditions, its effects on the model, and the cost of restarting
// it. Unset fields have no effect. Each component's entry is in its own file.
type traits struct {
	group       group
	seconds     int  // the time from stopping it until it serves again, measured on lab hosts on a busy machine
	vital       bool // the cluster relies on it, so it restarts on one host at a time
	uncertified bool // it needs none of the host's certificates
	stays       bool // on a host that is being removed, it runs until the cleanup
	reloads     bool // it reloads changes without a restart, unless mustRestart says otherwise

	// ready is its precondition for starting or changing.
	ready func(Step, model.Cluster, model.Host) error
	// fits reports whether it works, beyond running with the desired configuration. wrong explains why it does not, or returns "" for a
	// generic message.
	fits  func(have, want *model.Host) bool
	wrong func(have *model.Host) string
	// runs and stopped set the other facts about its host that hold while it is running, or stopped.
	runs    func(h, want *model.Host)
	stopped func(*model.Host)
	// mustRestart reports whether a change needs a restart, although the component normally reloads.
	mustRestart func(have, want *model.Host) bool
	// halts returns the components that must be stopped while it changes.
	halts func(have, want *model.Host) []model.Component
}

// group identifies the components that one step may start together; the groups start in order. etcd and the API server each have their
// own, since the whole cluster depends on them.
type group int

const (
	foundation group = iota
	etcdAlone
	apiServerAlone
	controllers
	nodeAgents
	numGroups
)

// table has an entry for each component.
var table = [model.NumComponents]traits{
	model.Containerd:        containerd,
	model.Etcd:              etcdMember,
	model.APIServer:         apiServer,
	model.ControllerManager: controllerManager,
	model.Scheduler:         scheduler,
	model.Nginx:             nginx,
	model.Balancer:          balancer,
	model.HAProxy:           haproxy,
	model.Keepalived:        keepalived,
	model.PodNetwork:        podNetwork,
	model.Kubelet:           kubelet,
	model.KubeProxy:         kubeProxy,
}

// mustRestart reports whether a running component that normally reloads must restart.
func mustRestart(have, want *model.Host, v model.Component) bool {
	return table[v].mustRestart != nil && table[v].mustRestart(have, want)
}

// Fits reports whether a component is as desired, both on disk and running.
func Fits(have, want *model.Host, v model.Component) bool {
	h, w := have.Components[v], want.Components[v]
	return model.Same(h.Disk, w.Disk) && model.Same(h.Running, w.Running) && (table[v].fits == nil || table[v].fits(have, want))
}

// IsController reports whether a component is the controller manager or the scheduler.
func IsController(v model.Component) bool { return table[v].group == controllers }

// IsNodeAgent reports whether a component is the kubelet or kube-proxy.
func IsNodeAgent(v model.Component) bool { return table[v].group == nodeAgents }

// Stays reports whether a component runs until the cleanup on a host that is being removed.
func Stays(v model.Component) bool { return table[v].stays }

// Downtime returns how many seconds the restart of a component takes; 0 if that is unknown.
func Downtime(v model.Component) int { return table[v].seconds }

// End records that a component was stopped permanently. One that was already stopped keeps its reason. A static pod also loses its
// manifest, since the kubelet would otherwise restart it.
func End(h *model.Host, v model.Component) {
	u := &h.Components[v]
	if !u.Running.Is("") {
		u.Running = model.Is("")
	}
	if u.Pod {
		u.Disk, u.Version, u.Pod = model.Is(""), "", false
	}
}
