package htmlreport

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// box is a group of equivalent hosts in the diagram of a cluster.
type box struct {
	Hosts []model.HostID
	Class string
	Parts string // one per line
}

// picture returns a box for each critical host, and one for each group of other hosts that run the same components.
func picture(c model.Cluster) (boxes []box) {
	health, alike := c.Health(), map[string]int{}
	for _, id := range c.IDs() {
		h := c.At(id)
		var parts []string
		for _, v := range slices.Concat([]model.Component{model.Etcd, model.APIServer}, model.Balancers, []model.Component{model.Kubelet}) {
			if h.Runs(v) {
				parts = append(parts, strings.TrimSpace(v.String()+" "+h.Components[v].Version))
			}
		}
		b := box{[]model.HostID{id}, "safe", strings.Join(parts, "\n")}
		switch {
		case !h.Up():
			b.Class, b.Parts = "empty", "could not be queried"
		case b.Parts == "":
			b.Class, b.Parts = "empty", "runs nothing"
		case slices.Contains(health.Fatal, id):
			b.Class, b.Parts = "exposed", b.Parts+"\nlosing it causes an outage"
		}
		if i, is := alike[b.Parts]; is && !c.IsCritical(id) {
			boxes[i].Hosts = append(boxes[i].Hosts, id)
			continue
		} else if !c.IsCritical(id) {
			alike[b.Parts] = len(boxes)
		}
		boxes = append(boxes, b)
	}
	return boxes
}

type stage struct {
	plan.Stage
	N      int
	Losses []string // by host
}

// losses returns the impact of losing each host while a stage runs, or after it if that is worse.
func losses(before model.Cluster, st plan.Stage, hosts []model.HostID) (out []string) {
	c := before.Clone()
	for _, s := range st.Steps {
		s.Interim(&c)
	}
	during := c.Health()
	fatal := slices.Concat(during.Fatal, st.After.Health().Fatal)
	for _, id := range hosts {
		switch {
		case !during.API:
			out = append(out, "")
		case slices.Contains(fatal, id):
			out = append(out, "outage")
		default:
			out = append(out, "safe")
		}
	}
	return out
}

// Plan renders the cluster before and after a plan, and each stage with the impact of losing each host.
func Plan(p plan.Plan) ([]byte, error) {
	hosts, before := p.Last().Critical(), p.Have
	var stages []stage
	for i, st := range p.Stages {
		stages, before = append(stages, stage{st, i + 1, losses(before, st, hosts)}), st.After
	}
	return render("plan.html", "Plan for "+p.Have.Name, map[string]any{"Plan": p, "Hosts": hosts, "Stages": stages,
		"Now": picture(p.Have), "Then": picture(p.Last()), "Blocked": plan.Reasons(p.Blocked), "Deferred": plan.Reasons(p.Deferred)})
}
