package drill

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/model"
)

// apiServer predicts the impact when the host's API server fails, or loses etcd.
func (p *forecast) apiServer(f Fault) {
	if !slices.Contains(p.Have.Serving(), f.Host) || slices.Contains(p.serving, f.Host) {
		return
	}
	itself, balancer := f.takes(model.APIServer), slices.Contains(model.Balancers, f.Of)
	var moved bound // the time until the load balancers' clients use another server
	switch checked := p.LocalLB.Interval > 0; {
	case itself && f.Action == Stop:
		p.raise(proxySync, "the server leaves the kubernetes Service", PodAPI, PodWatch)
		return
	case itself && !f.silent():
		moved = bound{p.LocalLB.Interval, "connections to the API server break and are reopened"}
	case itself && !checked:
		moved = bound{traffic.GivesUp, "clients time out their connections to the API server"}
	case itself && f.Action != Partition, balancer && (!f.lasts() || !f.silent()):
		moved = bound{p.LocalLB.Standing, "load balancers take the API server out of rotation"}
	case !itself && !balancer && f.Of != model.Etcd: // another fault is the cause
		return
	case !checked || f.Action == DiskSlow:
		moved = bound{open, "no quorate health check takes an API server without etcd out of rotation"}
	default:
		unready := p.timeout(model.APIServer, "etcd-readycheck-timeout", 2*time.Second) * 3 / 2
		moved = bound{max(p.LocalLB.CutOff, unready) + p.LocalLB.Standing,
			"the API server detects that etcd is unavailable and is taken out of rotation"}
	}
	p.raise(moved.most, moved.why, clients...)
	if p.podsFailOver() && moved.most < open {
		p.raise(max(moved.most, p.LocalLB.Standing)+podLag, "the node's quorate-lb moves connections to the kubernetes Service", PodAPI, PodWatch)
	} else {
		p.kubeProxyAlone(f)
	}
}

// podsFailOver reports whether the probing node's quorate-lb moves connections to the kubernetes Service during the faults.
func (p *forecast) podsFailOver() bool {
	from := p.probeHost(p.faults)
	return p.LocalLB.Pods && p.Facts[from].Balancer.Service.Works() &&
		!slices.ContainsFunc(p.faults, func(f Fault) bool { return f.Host == from && f.Of == model.Balancer })
}

// kubeProxyAlone predicts the impact on pods if only the endpoints of the kubernetes Service steer them away from a failed server.
func (p *forecast) kubeProxyAlone(f Fault) {
	itself := f.takes(model.APIServer)
	if !itself && slices.Contains(model.Balancers, f.Of) && !f.lasts() {
		p.raise(backOff, "the API server reconnects to etcd with backoff", PodAPI, PodWatch)
		return
	}
	listed := endpointLease + endpointTidy + proxySync
	started, _ := time.ParseDuration(p.HostInfos[f.Host].Settings["started"])
	if again := respawn + started*3/2; p.restarts(f) && started > 0 && again < listed {
		p.raise(again, "the API server restarts, estimated from its last start", PodAPI, PodWatch)
	} else {
		p.raise(listed, "the kubernetes Service routes to the server until its lease expires", PodAPI, PodWatch)
	}
	switch {
	case !f.lasts() && !f.silent():
	case !itself || f.Action == Partition:
		p.raise(open, "an API server without etcd keeps its connections open", PodWatch)
	case f.silent():
		p.raise(traffic.GivesUp+every, "pods time out their connections to the API server", PodWatch)
	}
}
