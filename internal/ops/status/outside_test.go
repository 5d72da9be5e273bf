package status

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// outsideObservation returns an observation of a cluster behind an external load balancer.
func outsideObservation(t *testing.T) *observe.Observation {
	t.Helper()
	cluster := observetest.Parse(t, spec.Init("prod"))
	cluster.File.Spec.LoadBalancer.Kind = spec.ExternalBalancer
	g := cluster.Goal(t)
	return &observe.Observation{Goal: g}
}

// For an external load balancer, status reports its requirements, and the hosts from which it reaches an API server. A test that could
// not be run is not a problem.
func TestOutside(t *testing.T) {
	ob := outsideObservation(t)
	ob.Tried = map[model.HostID]observe.Tried{"cp1": {Answers: true},
		"cp2": {Err: errors.New("no forwarding")}, "w1": {Why: "refuses connections"}}
	g, file := ob.Goal, ob.Goal.File
	s := Status{Endpoint: file.Endpoint(), Serving: []model.HostID{"cp1"}}
	s.balancer(ob)
	text := s.Balancer.text()
	testenv.Contains(t, text, "reached an API server from cp1\n", "GET /readyz", g.Servers()[0])
	if len(s.Problems) != 1 || s.Problems[0] != "from w1, the endpoint "+file.Endpoint()+" refuses connections" {
		t.Errorf("problems: %q", s.Problems)
	}
	if told := s.Balancer.Tried; len(told) != 3 || told[1].Why != "could not be tested: no forwarding" {
		t.Errorf("%+v", told)
	}
	ob.Tried["w1"] = observe.Tried{Answers: true, Led: model.SetOf[model.HostID]("cp1", "cp3"), Of: 6}
	half := Status{Endpoint: file.Endpoint(), Serving: []model.HostID{"cp1", "cp2", "cp3"}}
	const says = "in 6 attempts the endpoint never routed to the API server on cp2,"
	if half.balancer(ob); len(half.Notes) != 1 || !strings.Contains(half.Notes[0], says) {
		t.Errorf("%q", half.Notes)
	}
	ob.Tried["w1"] = observe.Tried{Answers: true, Led: model.SetOf[model.HostID]("cp1", "cp2"), Why: "does not respond", Failed: 1, Of: 3}
	careless := Status{Endpoint: file.Endpoint(), Serving: []model.HostID{"cp1"}}
	careless.balancer(ob)
	for _, says := range []string{
		"1 of 3 connections from w1 to the endpoint " + file.Endpoint() + " failed: it does not respond; configure it to check",
		"routed to the API server on cp2, which is not ready"} {
		if !slices.ContainsFunc(careless.Problems, func(p string) bool { return strings.Contains(p, says) }) {
			t.Errorf("nothing about %q in %q", says, careless.Problems)
		}
	}
	young := Status{Endpoint: file.Endpoint()}
	if young.balancer(ob); len(young.Problems) > 0 {
		t.Errorf("before anything serves: %q", young.Problems)
	}
}

// While the name still resolves to quorate's own load balancer on some hosts, status says so.
func TestOutsideInTransit(t *testing.T) {
	ob := outsideObservation(t)
	ob.Tried = map[model.HostID]observe.Tried{"cp1": {Answers: true}, "cp2": {Answers: true, Past: true},
		"w1": {Past: true, Why: "refuses connections"}, "w2": {Past: true, Err: errors.New("unshare is not installed")}}
	s := Status{Endpoint: ob.Goal.File.Endpoint(), Serving: []model.HostID{"cp1"}}
	s.balancer(ob)
	text := s.Balancer.text()
	testenv.Contains(t, text, "switching to an external load balancer; the endpoint's name still resolves to quorate's on cp2, w1, w2;",
		"when tested from each host, it reached an API server from cp1;", "when tested without quorate's, it reached an API server from cp2\n")
	past := ", bypassing quorate's load balancer, the endpoint " + s.Endpoint
	want := []string{"from w1" + past + " refuses connections", "from w2" + past + " could not be tested: unshare is not installed"}
	if !slices.Equal(s.Problems, want) {
		t.Errorf("problems: %q", s.Problems)
	}
}
