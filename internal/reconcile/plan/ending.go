package plan

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// Ending is the fault tolerance of the cluster after a plan.
type Ending struct {
	// Serving is set if etcd has quorum and an API server responds. Otherwise Losses is empty.
	Serving bool         `json:"serving"`
	Losses  []model.Loss `json:"singlePointsOfFailure"`
	// Caveats name what the result assumes or leaves out.
	Caveats  []string `json:"caveats,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// Ending evaluates the plan's last state. It is nil for a plan that changes nothing or cannot start.
func (p Plan) Ending() *Ending {
	if len(p.Stages) == 0 || len(p.Blocked) > 0 || len(p.Want.Hosts) == 0 {
		return nil
	}
	end := p.balanced()
	health := end.Health()
	e := &Ending{Serving: health.Etcd && health.API, Losses: []model.Loss{}}
	if e.Serving {
		e.Losses = append(e.Losses, end.Losses()...)
		e.Caveats, e.Warnings = p.caveats(end, health), p.noGain(end, e.Losses)
	}
	return e
}

// balanced returns the plan's last state, with the new API servers added to any external load balancer. No step adds them, but
// observations cannot see its backends either, and assume that it routes to every running API server.
func (p Plan) balanced() model.Cluster {
	running := func(c model.Cluster) (ids model.HostSet) {
		for _, id := range c.Critical() {
			if h := c.Hosts[id]; h.Up() && h.Runs(model.APIServer) {
				ids = ids.With(id)
			}
		}
		return ids
	}
	end := p.Last().Clone()
	before, after := running(p.Have), running(end)
	for id, h := range end.Hosts {
		if via := h.Via.Or(model.Route{}); via.Kind == model.SharedBalancer && via.Backends == before {
			via.Backends = after
			end.Edit(id, func(h *model.Host) { h.Via = model.Is(via) })
		}
	}
	return end
}

func (p Plan) caveats(end model.Cluster, health model.Health) (out []string) {
	var down, unseen []model.HostID
	for _, id := range end.IDs() {
		switch h := end.Hosts[id]; {
		case h.Up():
		case end.IsCritical(id) && (h.Roles != 0 || !h.Etcd.Member.Is(model.NoMember)):
			down = append(down, id)
		case h.Roles.Node() || h.Unlisted:
			unseen = append(unseen, id)
		}
	}
	add := func(hosts []model.HostID, text string) {
		if len(hosts) > 0 {
			out = append(out, text+": "+Hosts(hosts))
		}
	}
	add(down, "could not be queried, counted as down")
	add(unseen, "could not be queried, route to the API not evaluated")
	add(health.Stranded, "no known route to a working API server")
	for _, client := range end.Fixed {
		switch {
		case client.Hosts.IsEmpty() || client.ServedBy(end.Providers(client.Needs)):
		case client.Needs == model.AnyAPIServer:
			out = append(out, fmt.Sprintf("%s: no API server on %s is known to work at %s", client.Name, client.Hosts, client.Server))
		default:
			out = append(out, client.Problem()+", and that is not known to work")
		}
	}
	if on := end.DNSNodes.List(); len(on) == 1 && len(p.Want.Hosts) > 1 && p.Want.Hosts[on[0]].Roles.Node() {
		out = append(out, fmt.Sprintf("cluster DNS currently has ready pods only on %s; unless they are spread, losing that node interrupts "+
			"DNS until they are rescheduled", on[0]))
	}
	if end.UsesExternalLB() {
		out = append(out, "the external load balancer is assumed to be highly available and to route to every API server")
	}
	if end.FixedUnknown != "" {
		out = append(out, "workloads could not be checked for a fixed API server address: "+end.FixedUnknown)
	}
	return out
}

// Headline summarizes the ending in one line. Lines has the details.
func (e Ending) Headline() string {
	switch {
	case !e.Serving:
		return "Afterwards, the control plane is not yet known to work; check it with quorate status."
	case len(e.Losses) == 0:
		return "Afterwards, the cluster tolerates the loss of any one host."
	}
	return "Afterwards, the cluster has a single point of failure:"
}

// Lines returns the single points of failure, the caveats and the warnings.
func (e Ending) Lines() (out []string) {
	var lines []line
	for _, loss := range e.Losses {
		lines = append(lines, line{hosts: []model.HostID{loss.Host}, text: Consequence(loss)})
	}
	for _, l := range fold(lines) {
		out = append(out, "losing "+model.Join(l.hosts, " or ")+" "+l.text)
	}
	out = append(out, e.Caveats...)
	for _, w := range e.Warnings {
		out = append(out, "warning: "+w)
	}
	return out
}

// Consequence completes the sentence "losing HOST …".
func Consequence(loss model.Loss) string {
	names := loss.CutOff
	if n := len(names); n > fewHosts {
		names = append(slices.Clone(names[:fewHosts-2]), fmt.Sprintf("%d more", n-fewHosts+2))
	}
	switch loss.Cause {
	case model.LosesQuorum:
		return "leaves etcd without quorum"
	case model.OnlyAPIServer:
		return "stops the only working API server"
	case model.OnlyEtcd:
		return "leaves no API server with a route to etcd"
	case model.OnlyRoute:
		return "cuts off " + strings.Join(names, ", ") + " (no other route to an API server)"
	}
	return "cuts off " + strings.Join(names, ", ") + " (fixed server address)"
}

func (e *Ending) write(b *strings.Builder) {
	if e == nil {
		return
	}
	b.WriteString(e.Headline() + "\n")
	for _, l := range e.Lines() {
		b.WriteString("  " + l + "\n")
	}
}
