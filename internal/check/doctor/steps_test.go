package doctor

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// examined returns a cluster in which one adopted host has swap, and has responded with the given sections.
func examined(have model.Cluster, id model.HostID, sections ...string) *Seen {
	h, frames := &goal.Host{}, host.NewFrames()
	h.Inputs.Layout, have = layout.Systemd(), have.Clone()
	have.Edit(id, func(h *model.Host) { h.Origin = model.FoundPods })
	reply := testenv.Must(frames.Parse(frames.Print(append(sections, "slow", "0")...)))
	return &Seen{hosts: map[model.HostID]host.Reply{id: reply}, Observation: &observe.Observation{Have: have,
		Facts: map[model.HostID]inspect.Facts{id: {Swap: true}},
		Goal:  &goal.Goal{File: &spec.Cluster{}, Layout: layout.Systemd(), Hosts: map[model.HostID]*goal.Host{id: h}}}}
}

func full(dir string) []string {
	return []string{"mounts", dir + " /data", "disks", "/data 1024 12 1000 96 100"}
}

func TestFaultsRefuseOnlyTheStepsThatWouldFail(t *testing.T) {
	type set = []model.Component
	kubelet, etcd, hung := set{model.Kubelet}, set{model.Etcd}, []string{"runtime", "28"}
	const config = "kubelet-config 0"
	for name, c := range map[string]struct {
		restarted set
		sections  []string
		check     string
	}{
		"swap":                 {kubelet, []string{config, "maxPods: 9 # failSwapOn: false"}, "swap"},
		"swap, and no kubelet": {etcd, []string{config, "maxPods: 9"}, ""},
		"swap allowed in JSON": {kubelet, []string{config, `{"failSwapOn":false}`, "kubelet-config 1", "maxPods: 9"}, ""},
		"swap allowed by flag": {kubelet, []string{config, "failSwapOn: true", "swap-flag", "false"}, ""},
		"etcd's disk is full":  {etcd, full(layout.Systemd().Etcd.Data), "disk"},
		"another disk is full": {etcd, full(layout.Systemd().Own.Snapshots), ""},
		"the kubelet frees it": {kubelet, full(layout.Systemd().Containerd.Root), ""},
		"damaged checkpoint":   {kubelet, []string{"checkpoints", "/data/cpu_manager_state"}, "checkpoint"},
		"hung runtime":         {kubelet, hung, "runtime"},
		"the plan restarts it": {set{model.Containerd, model.Kubelet}, hung, ""},
		"a unit does not mind": {etcd, hung, ""},
	} {
		have := steptest.Made("cp1 cp2 cp3", "w1")
		for _, v := range c.restarted {
			have.Edit("cp1", func(h *model.Host) { h.Components[v].Running = model.Is(model.Older) })
		}
		p, s := plan.Make(have, steptest.Want("cp1 cp2 cp3", "w1"), step.Rules()), examined(have, "cp1", c.sections...)
		switch refused := s.Refusals(p, nil); {
		case len(p.Stages) == 0, (len(refused) > 0) != (c.check != ""), len(s.Refusals(p, []string{c.check})) > 0:
			t.Errorf("%s: refused %v of\n%s", name, refused, p.Text())
		case c.check != "":
			testenv.Contains(t, refused[0].Reason(), s.Judge(nil, nil).Causes[0].Summary(), "--ignore-host-checks "+c.check)
		}
	}
}

func TestKubeletWithoutItsDropInIsNotRestarted(t *testing.T) {
	have := steptest.Made("cp1", "w1")
	have.Edit("w1", func(h *model.Host) { h.Components[model.Kubelet].Running = model.Is(model.Older) })
	p, s := plan.Make(have, steptest.Want("cp1", "w1"), step.Rules()), examined(have, "w1")
	for flag, want := range map[string]int{"kubeconfig": 1, "v": 0} {
		s.processes = map[model.HostID]*processes{"w1": {lostFlags: []string{flag}}}
		if refused := s.Refusals(p, nil); len(refused) != want {
			t.Errorf("without --%s: %v", flag, refused)
		}
	}
}

func TestAdoptedRuntimeWithoutCRI(t *testing.T) {
	disabled := []string{"cri disabled", "/c.toml"}
	for _, c := range []struct {
		restarted model.Component
		sections  []string
		refused   int
	}{
		{model.Kubelet, []string{"cri", "absent"}, 1},
		{model.Containerd, []string{"cri", "absent"}, 0},
		{model.Kubelet, disabled, 0},
		{model.Containerd, disabled, 1},
	} {
		have := steptest.Made("cp1", "w1")
		have.Edit("w1", func(h *model.Host) { h.Components[c.restarted].Running = model.Is(model.Older) })
		p, s := plan.Make(have, steptest.Want("cp1", "w1"), step.Rules()), examined(have, "w1", c.sections...)
		s.processes = map[model.HostID]*processes{"w1": {Reply: s.hosts["w1"]}}
		managed := s.Refusals(p, nil)
		s.Goal.Hosts["w1"].Services[model.Containerd] = &service.Service{Kind: service.Adopted{}}
		if adopted := s.Refusals(p, nil); len(managed) > 0 || len(adopted) != c.refused {
			t.Errorf("%+v: refused %v if managed, %v if adopted", c, managed, adopted)
		}
	}
}

// rejecting is an API server with a pod on w2 and a webhook without endpoints. Dry runs fail with this message.
type rejecting string

func (rejecting) Raw(ctx context.Context, at string, params map[string]string) ([]byte, error) {
	text, err := serving(map[string]string{
		"pods": `{"metadata": {"namespace": "shop", "name": "cart", "ownerReferences": [{"uid": "1", "controller": true}]},
			"spec": {"nodeName": "w2"}}`,
		"mutatingwebhookconfigurations": `{"webhooks": [{"name": "mesh.example", "rules": [{}], "clientConfig": {"service": {}}}]}`,
	})(ctx, at, params)
	if err != nil {
		return []byte(`{}`), nil
	}
	return text, nil
}

func (r rejecting) DryRunCreate(context.Context, string, string) ([]byte, error) {
	if r == "" {
		return []byte(`{}`), nil
	}
	return failWith(string(r))
}

func TestDrainOfPodsThatWouldNotBeReplaced(t *testing.T) {
	for _, c := range []struct {
		api  rejecting
		w1   []string
		lost bool
		says string
	}{
		{}, // the webhook does not match the pod
		{api: "exceeded quota: pods"},
		{api: `failed calling webhook "mesh.example"`, lost: true},
		{api: `failed calling webhook "mesh.example"`, says: "shop/cart on w2 would not be replaced: the mutating webhook mesh.example fails"},
		{api: `failed calling webhook "other": x509`, says: "x509"},
		{api: `violates PodSecurity "restricted"`, says: "restricted"},
		{w1: full(layout.Systemd().Containerd.Root), says: "w1: the disk mounted at /data"},
	} {
		want := steptest.Want("cp1", "w1")
		p := plan.Make(steptest.Fresh(want, steptest.Made("cp1", "w1 w2")), want, step.Rules())
		s := examined(p.Have, "w1", c.w1...)
		s.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"w2": {Silent: c.lost}}
		s.AssessEvictions(t.Context(), &p, func() (API, error) { return c.api, nil })
		if (p.Risk() == plan.Outage) != (c.says != "") || !strings.Contains(p.Text(), c.says) || len(p.Notes) > 0 {
			t.Errorf("%+v:\n%s", c, p.Text())
		}
	}
}

func TestCausesAreNamed(t *testing.T) {
	have := steptest.Made("cp1 cp2 cp3", "w1")
	have.Edit("cp2", func(h *model.Host) { h.Etcd.DataLost = true })
	testenv.Contains(t, examined(have, "cp2", "cgroupfs", "/etc/cri.toml\nSystemdCgroup = false").Judge(nil, nil).Text(),
		"rolled back", "[etcd-data]", "[cgroup-driver]", "`sed -i ")
}
