package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// adoptedScenes are the scenes for adopted clusters.
var adoptedScenes = []scene{
	{name: "joined-by-hand", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", then: []string{"joined w9", "joined cp4 voter"}},
	{name: "joined-by-hand-replace-dead", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp5|w1", then: []string{"dead cp3", "joined cp4 voter"}},
	{name: "removed-and-deaf", made: "cp1 cp2 cp3|w1 w2", file: "cp1 cp2 cp3|w1", then: []string{"deaf w2"}},
	{name: "adopted-nothing", made: "cp1|w1", file: "cp1|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmFixed, adopted: true},
	{name: "adopted-grow-worker", made: "cp1|w1", file: "cp1|w1 w2", was: steptest.KubeadmFixed, ways: steptest.KubeadmFixed, adopted: true},
	{name: "adopted-leave-worker", made: "cp1|w1 w2", file: "cp1|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmFixed, adopted: true},
	{name: "adopted-leave", made: "cp1 cp2 cp3|w1", file: "cp1 cp2|w1", was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-replace-dead", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp4|w1", was: steptest.KubeadmOutside,
		ways: steptest.KubeadmOutside, adopted: true, then: []string{"dead cp3"}},
	{name: "adopted-replace-first-dead", made: "cp1 cp2 cp3|w1", file: "cp2 cp3 cp4|w1", was: steptest.Kubeadm, ways: steptest.Kubeadm,
		adopted: true, then: []string{"marked cp1 cp2 cp3 w1", "dead cp1"}},
	{name: "adopted-back", made: "cp1 cp2 cp3|w1", file: "cp1 cp2|w1", was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside,
		adopted: true, then: []string{"removed cp3"}},
	{name: "adopted-demote", made: "cp1 cp2 cp3|w1", file: "cp1 cp2|cp3 w1", was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-promote", made: "cp1|w1 w2", file: "cp1 w1|w2", was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-only-server-leaves", made: "cp1|w1", file: "cp2|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmFixed,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-flag", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside,
		adopted: true, then: []string{"addon kubeadm", "disk cp1 kube-apiserver", "disk cp2 kube-apiserver", "disk cp3 kube-apiserver",
			"running cp1 kube-apiserver", "running cp2 kube-apiserver", "running cp3 kube-apiserver"}},
	{name: "adopted-convert-builtin", made: "cp1|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmBuiltin,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-convert-virtual", made: "cp1|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmFixed, ways: steptest.KubeadmVirtual,
		adopted: true, risk: plan.Exposed},
	{name: "adopted-virtual", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmOutside, ways: steptest.KubeadmVirtual,
		adopted: true},
	{name: "adopted-builtin-to-virtual", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmBuiltin,
		ways: steptest.KubeadmVirtual, adopted: true},
	{name: "adopted-convert-haproxy", made: "cp1|w1", file: "cp1 cp2 cp3|lb1 lb2 w1", was: steptest.KubeadmFixed,
		ways: steptest.KubeadmHAProxy, adopted: true, risk: plan.Exposed},
	{name: "adopted-other-endpoint", made: "cp1 cp2 cp3|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmOutside,
		ways: steptest.KubeadmBuiltin, adopted: true},
	{name: "adopted-convert", made: "cp1|w1", file: "cp1 cp2 cp3|w1", was: steptest.KubeadmFixed, ways: steptest.Kubeadm, adopted: true,
		risk: plan.Exposed},
}

// adoptedHappens applies an event that is specific to adopted clusters.
func adoptedHappens(c *model.Cluster, w model.Cluster, words []string) {
	switch words[0] {
	case "marked": // earlier changes have written the marker files
		for _, m := range words[1:] {
			c.Edit(model.HostID(m), func(h *model.Host) { h.Marked = model.Is(true) })
		}
		c.Addons["cluster"], c.Addons["rbac"] = model.Valid("older"), w.Addons["rbac"]
	case "removed": // it was removed while it was down, and is back
		c.Edit(model.HostID(words[1]), func(h *model.Host) {
			h.Etcd.Member, h.Etcd.Healthy, h.Ready = model.Is(model.NoMember), model.Is(false), model.Is(false)
			h.Node, h.Departed = model.NodeState{Registered: model.Is(false)}, model.Is(true)
		})
	case "joined": // manually: no file has listed it, and only etcd and the API know it
		h := model.Host{Unlisted: true, Node: model.NodeState{Registered: model.Is(true), Ready: model.Is(true)}}
		if len(words) > 2 {
			h.Reached, h.Etcd.Member, h.Etcd.Healthy = model.Is(true), model.Is(model.Voter), model.Is(true)
			h.Components[model.Etcd].Running = model.Is("as it was found")
		}
		c.Put(model.HostID(words[1]), h)
	case "deaf": // it is unreachable, but its kubelet reports to the API
		c.Edit(model.HostID(words[1]), func(h *model.Host) {
			*h = model.Host{Departed: h.Departed, Reached: model.Unknown[bool]("no route to host"), Node: h.Node,
				Etcd: model.EtcdState{Member: h.Etcd.Member, Healthy: model.Is(false)}}
		})
	default:
		outsideHappens(c, words)
	}
}

// An endpoint that clients use changes only if the file keeps it alongside the new one.
func TestEndpointOfOthersStays(t *testing.T) {
	have, want := steptest.Adopted(steptest.MadeBy(steptest.KubeadmOutside, "cp1", "w1"),
		steptest.WantBy(steptest.KubeadmBuiltin, "cp1", "w1"))
	if p := plan.Make(have, want, step.Rules()); len(p.Blocked) > 0 {
		t.Errorf("with the old one beside it: %v", p.Blocked)
	}
	want.Published.Former = model.Set[string]{}
	if p := plan.Make(have, want, step.Rules()); !strings.Contains(p.Text(), "list it in formerEndpoints") || len(p.Blocked) == 0 {
		t.Errorf("the old one is dropped:\n%s", p.Text())
	}
}

// elsewhere moves etcd to an unmanaged host of its own.
func elsewhere(c model.Cluster) model.Cluster {
	for _, id := range c.IDs() {
		c.Edit(id, func(h *model.Host) {
			if !h.Roles.Has(model.ControlPlane) && !h.Runs(model.APIServer) {
				return
			}
			h.Roles &^= model.EtcdHost
			h.Components[model.Etcd] = model.ComponentState{Disk: model.Is(""), Running: model.Is("")}
			h.Etcd = steptest.Bare(0).Etcd
			if h.EtcdVia.Not(model.Route{}) {
				h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: model.SetOf(model.HostID("e1"))})
			}
		})
	}
	found := model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is(service.AsFound)}
	e := steptest.Bare(model.EtcdHost)
	e.Origin, e.Packages, e.System, e.Binaries, e.Keys = model.FoundPods, model.Is(model.Set[string]{}), model.Valid(service.AsFound),
		model.Is(service.AsFound), model.Is(model.PublicKeys)
	e.Etcd = model.EtcdState{Data: model.Is(true), Bootstrapped: model.Is(true), Member: model.Is(model.Voter), Healthy: model.Is(true)}
	e.Components[model.Etcd] = found
	c.Put("e1", e)
	c.Origins[model.Etcd] = model.Elsewhere
	return c
}

// With an unmanaged etcd, control plane nodes join and leave, and no step runs on its host. A change that needs one is refused with an
// explanation.
func TestEtcdOfOthers(t *testing.T) {
	for _, c := range []struct {
		name, made, file string
		happens          func(have, want *model.Cluster)
		says             string // "" if nothing is refused
	}{
		{"nothing", "cp1", "cp1", nil, ""},
		{"a control plane joins", "cp1", "cp1 cp2", nil, ""},
		{"one leaves", "cp1 cp2", "cp1", nil, ""},
		{"etcd is down", "cp1", "cp1", func(have, _ *model.Cluster) {
			have.Edit("e1", func(h *model.Host) {
				h.Etcd.Healthy, h.Components[model.Etcd].Running = model.Is(false), model.Is("")
			})
		}, "is not managed by quorate"},
		{"they took it off the list", "cp1", "cp1", func(have, _ *model.Cluster) {
			have.Put("e2", have.Hosts["e1"])
			have.Edit("e2", func(h *model.Host) { h.Roles, h.Etcd.Member, h.Clean = 0, model.Is(model.NoMember), model.Is(true) })
		}, ""},
		{"it has a member that the file does not name", "cp1", "cp1", func(have, _ *model.Cluster) {
			have.Put("e2", have.Hosts["e1"])
			have.Edit("e2", func(h *model.Host) { h.Roles, h.Clean = 0, model.Is(true) })
		}, "quorate does not change the membership; if the host is leaving, take it out of --etcd-servers"},
	} {
		have, want := steptest.Adopted(steptest.Fresh(steptest.WantBy(steptest.KubeadmOutside, c.file, "w1"),
			steptest.MadeBy(steptest.KubeadmOutside, c.made, "w1")), steptest.WantBy(steptest.KubeadmOutside, c.file, "w1"))
		have, want = elsewhere(have), elsewhere(want)
		if c.happens != nil {
			c.happens(&have, &want)
		}
		p := plan.Make(have, want, step.Rules())
		if all := c.says == ""; all != (len(p.Blocked)+len(p.Deferred) == 0) || !strings.Contains(p.Text(), c.says) {
			t.Errorf("%s:\n%s", c.name, p.Text())
		}
		if c.made == c.file && c.says == "" && !p.Empty() {
			t.Errorf("%s, and something is changed:\n%s", c.name, p.Text())
		}
		for _, stage := range p.Stages {
			for _, s := range stage.Steps {
				if about := s.About(); about.Host == "e1" || about.Exclusive == "etcd members" {
					t.Errorf("%s: %s on %s", c.name, about.Title, about.Host)
				}
			}
		}
	}
}
