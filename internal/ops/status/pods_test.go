package status

import (
	"errors"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// A node that could not be queried is not reported as having slow failover, and only one that reports a failure gets a note.
func TestPodFailover(t *testing.T) {
	reports := func(state, reason string) inspect.Facts {
		return inspect.Facts{Balancer: inspect.Balancer{Service: inspect.ServiceFailover{State: state, Reason: reason}}}
	}
	ob := &observe.Observation{Have: model.Cluster{Hosts: map[model.HostID]model.Host{}}, Facts: map[model.HostID]inspect.Facts{
		"a": reports("standby", ""), "b": reports("active", ""), "c": reports("off", "no nftables"), "d": {},
		"e": {Err: errors.New("timeout")}, "f": {Services: map[model.Component]service.State{model.Balancer: {Up: true}}}}}
	s := Status{APIServers: make([]APIServer, 3)}
	for _, id := range []model.HostID{"a", "b", "c", "d", "e", "f"} {
		s.Nodes, ob.Have.Hosts[id] = append(s.Nodes, Node{Name: id}), model.Host{Reached: model.Is(true)}
	}
	s.podFailover(ob)
	const want = `pods on a, b fail over with their node's quorate-lb when they use the kubernetes Service
pods on c, d that use the kubernetes Service can wait 45 s for a failed API server (client-go's default)
it is not known how quickly pods on e, f fail over`
	if got := strings.Join(s.podsText(), "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if len(s.Problems) > 0 || len(s.Notes) != 1 || !strings.HasPrefix(s.Notes[0], "c: ") || !strings.Contains(s.Notes[0], "no nftables") {
		t.Errorf("problems %q, notes %q", s.Problems, s.Notes)
	}
}
