package observe

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

// portConflicts finds unmanaged processes on ports that the host's components need.
func portConflicts(g *goal.Goal, h *goal.Host, f inspect.Facts) (whys []model.Problem) {
	for v := range model.NumComponents {
		if h.Services[v] == nil || f.Up(v) || f.Services[v].Moving {
			continue
		}
		want := slices.Clone(g.Layout.Ports(v))
		if slices.Contains(model.Balancers, v) {
			want = append(want, fmt.Sprint(g.File.EndpointPort()))
		}
		for _, l := range f.Listeners {
			// A listener without a PID is ignored: its process started or exited during the probe.
			other := slices.ContainsFunc(model.Balancers, func(d model.Component) bool { return l.Unit == g.Layout.Unit(d) })
			if other && slices.Contains(model.Balancers, v) {
				continue // they share the port until one replaces the other
			}
			if sharesPort(g, h, v, l) {
				continue
			}
			if l.Unit == inspect.PodsGroup && h.Services[v].IsPod() {
				continue // it was restarted after the pods were listed
			}
			if slices.Contains(want, l.Port) && l.Unit != g.Layout.Unit(v) && l.PID != 0 {
				why := fmt.Sprintf("port %s, which %s needs, is in use by %s (pid %d)", l.Port, v, l.Process, l.PID)
				whys = lists.Add(whys, portAdvice(h, v, why)) // it may listen on several addresses
			}
		}
	}
	return whys
}

// portAdvice completes the message about another process on a component's port.
func portAdvice(h *goal.Host, v model.Component, conflict string) model.Problem {
	if h.Origin.Found() && slices.Contains(model.Balancers, v) {
		return model.Problemf("%s, and clients may be reaching the API through it: use another port in controlPlaneEndpoint, and list "+
			"the current endpoint in formerEndpoints", conflict)
	}
	return model.Problem{What: conflict, Fix: "stop it first"}
}

// sharesPort reports whether a component and a listener are a host's API server and its nginx, where the endpoint has the API server's
// port. One then listens on the host's address, and the other on loopback.
func sharesPort(g *goal.Goal, h *goal.Host, v model.Component, l inspect.Listener) bool {
	other, paired := map[model.Component]model.Component{model.APIServer: model.Nginx, model.Nginx: model.APIServer}[v]
	return paired && h.Services[other] != nil && l.Unit == g.Layout.Unit(other) && fmt.Sprint(g.File.EndpointPort()) == g.Layout.APIServer.Port
}
