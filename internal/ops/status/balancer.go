package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/util/lists"
)

// Balancer describes the kind of load balancer, and how long an unresponsive API server affects its clients.
type Balancer struct {
	Kind     string  `json:"kind"`
	Interval float64 `json:"checkSeconds"` // the health check interval; 0 if there are no checks
	Standing float64 `json:"standingSeconds"`
	Election float64 `json:"electionSeconds"` // the longest etcd leader election; 0 if etcd has one member
	// CutOff is the time until the load balancer closes, or starts to close, connections to an API server that alone has lost etcd. If it
	// is 0, they stay open as long as that server runs.
	CutOff float64 `json:"cutOffSeconds"`
	Why    string  `json:"why,omitempty"` // why the times are unknown
	// Needs describes how an external load balancer must be configured. Tried holds the results of testing it from the hosts.
	Needs string  `json:"needs,omitempty"`
	Tried []Tried `json:"tried,omitempty"`

	etcdReset, told bool
}

// Tried is the result of testing an external load balancer's endpoint from one host.
type Tried struct {
	Host    model.HostID `json:"host"`
	Answers bool         `json:"answers"`
	// Past is true if the endpoint's name still resolves to quorate's own load balancer on the host, which the test bypassed.
	Past bool   `json:"past,omitempty"`
	Why  string `json:"why,omitempty"`
	// Failed counts the attempts, out of Of, that got no response. Why gives the reason.
	Failed int `json:"failed"`
	Of     int `json:"of"`
}

// outside reports the hosts' tests of an external load balancer. Failures are not problems while no API server is serving.
func (s *Status) outside(ob *observe.Observation) {
	var led model.HostSet
	times := 0
	dead := s.notServing(ob)
	s.Balancer.Needs = ob.Goal.OutsideNeeds()
	if vip := ob.Have.KubeVIP.Address; vip != "" {
		s.Balancer.Needs = fmt.Sprintf("kube-vip announces %s, and needs an API server on the same node; both were seen working on %s", vip,
			cmp.Or(model.Join(ob.Have.Announcing(ob.Have.Serving()), ", "), "no node"))
	}
	for _, id := range slices.Sorted(maps.Keys(ob.Tried)) {
		t := ob.Tried[id]
		one := Tried{Host: id, Answers: t.Answers, Past: t.Past, Why: t.Why, Failed: t.Failed, Of: t.Of}
		if t.Err != nil {
			one.Why = "could not be tested: " + t.Err.Error()
		}
		switch {
		case len(s.Serving) == 0:
		case t.Answers && t.Failed > 0:
			s.problem("%d of %d connections from %s to the endpoint %s failed: it %s%s", t.Failed, t.Of, id, s.Endpoint, t.Why, leaveOut(ob, dead))
		case t.Answers:
		case t.Past:
			s.problem("from %s, bypassing quorate's load balancer, the endpoint %s %s", id, s.Endpoint, one.Why)
		case t.Err == nil:
			s.problem("from %s, the endpoint %s %s", id, s.Endpoint, t.Why)
		}
		s.Balancer.Tried = append(s.Balancer.Tried, one)
		led, times = led.With(t.Led.List()...), times+t.Of-t.Failed
	}
	unready := slices.DeleteFunc(slices.Clone(dead), func(id model.HostID) bool { return !led.Has(id) })
	mayShareCert := ob.Have.Origins.Cloned(model.APIServer) // so a response does not identify its server
	if len(unready) > 0 && len(s.Serving) > 0 && !mayShareCert {
		s.problem("the endpoint %s routed to the API server on %s, which is not ready%s", s.Endpoint, list(unready),
			leaveOut(ob, unready))
	}
	never := slices.DeleteFunc(slices.Clone(s.Serving), led.Has)
	if len(never) > 0 && times >= 2*len(s.Serving) {
		s.note("in %d attempts the endpoint never routed to the API server on %s, which responds: check that it is one of the load balancer's "+
			"backends (one that balances by client address may never choose it)", times, list(never))
	}
}

// notServing returns the reachable control plane nodes whose API servers are not serving.
func (s *Status) notServing(ob *observe.Observation) []model.HostID {
	return lists.Where(slices.Sorted(maps.Keys(ob.Goal.Hosts)), func(id model.HostID) bool {
		return ob.Goal.Hosts[id].Node.ControlPlane && !slices.Contains(s.Serving, id) && ob.Facts[id].Err == nil
	})
}

// leaveOut returns advice on making an external load balancer take failed API servers out of rotation.
func leaveOut(ob *observe.Observation, dead []model.HostID) string {
	if len(dead) == 0 {
		return ""
	}
	return "; configure it to check every server with HTTPS GET " + ob.Goal.Layout.APIServer.ReadyPath() +
		" every second or two, and to take out those that fail (currently " + list(dead) + ")"
}

func (s *Status) balancer(ob *observe.Observation) {
	g := ob.Goal
	on, err := component.FailoverTimesOf(g.Base)
	if err != nil {
		s.Balancer.Why = err.Error()
		return
	}
	if g.Layout.Origins.Cloned(model.Kubelet) && on.Kind == spec.NginxBalancer {
		s.Balancer.Why = "unmanaged nginx on the hosts: its configuration determines how quickly clients notice a failed API server; " +
			"check it with `quorate doctor lb`"
		return
	}
	if g.Base.Local() {
		s.Balancer = Balancer{Kind: spec.LocalBalancer, Why: localRoutes(g)}
		return
	}
	s.Balancer = Balancer{Kind: on.Kind, Interval: on.Interval.Seconds(), Standing: on.Standing.Seconds(),
		Election: on.Election.Seconds(), CutOff: on.CutOff.Seconds(), etcdReset: on.EtcdReset, told: on.Told}
	if on.Kind == spec.ExternalBalancer {
		s.outside(ob)
	}
}

// text describes the load balancer and its failover times.
func (b Balancer) text() string {
	switch b.Kind {
	case "", spec.LocalBalancer:
		return "load balancer: " + b.Why
	case spec.NoBalancer:
		return "no endpoint and no load balancer: all clients use the single control plane node directly"
	case spec.ExternalBalancer:
		return b.outsideText()
	}
	if b.Election == 0 {
		return b.noticed()
	}
	writes := "may time out"
	if b.etcdReset {
		writes = "may fail"
	}
	text := b.noticed() + fmt.Sprintf("; if it was the etcd leader, the election takes up to %.4g s, and writes sent during it %s",
		b.Election, writes)
	if b.CutOff > 0 {
		when := "within %.4g s"
		if !b.told {
			when = "a few at a time, starting after %.4g s"
		}
		text += fmt.Sprintf("\n  if only etcd fails on a host, connections to its API server are closed "+when, b.CutOff)
	}
	return text
}

// outsideText describes an external load balancer and the results of testing it.
func (b Balancer) outsideText() string {
	var by, past, leads []string
	for _, t := range b.Tried {
		switch {
		case t.Past && t.Answers:
			past, leads = append(past, string(t.Host)), append(leads, string(t.Host))
		case t.Past:
			past = append(past, string(t.Host))
		case t.Answers:
			by = append(by, string(t.Host))
		}
	}
	text := "the load balancer is external: it determines what clients notice when an API server fails"
	if len(past) > 0 {
		text = "switching to an external load balancer; the endpoint's name still resolves to quorate's on " + strings.Join(past, ", ")
	}
	if len(by) > 0 {
		text += "; when tested from each host, it reached an API server from " + strings.Join(by, ", ")
	}
	if len(leads) > 0 {
		text += "; when tested without quorate's, it reached an API server from " + strings.Join(leads, ", ")
	}
	return text + "\n    " + b.Needs
}

func (b Balancer) noticed() string {
	if b.Interval == 0 {
		return fmt.Sprintf("if an API server's host fails, the cluster's own clients notice within %.4g s, and others after their own timeouts "+
			"(%s has no health checks)", b.Standing, b.Kind)
	}
	return fmt.Sprintf("if an API server's host fails, clients should fail over in about %.4g s (%s, checks every %.4g s)",
		b.Standing, b.Kind, b.Interval)
}
