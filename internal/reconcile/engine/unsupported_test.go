package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
)

func TestUnsupportedJoins(t *testing.T) {
	const controlPlane = model.ControlPlane | model.EtcdHost
	adopted := model.Host{Roles: controlPlane, Origin: model.FoundPods, Marked: model.Is(false), Keys: model.Is(model.SharedKeys)}
	blank, worker := model.Host{Roles: controlPlane, Marked: model.Is(false)}, model.Host{Roles: model.Worker, Marked: model.Is(false)}
	promoted := adopted
	promoted.Keys, promoted.Components[model.APIServer].Disk = model.Is(model.PublicKeys), model.Is("")
	for name, c := range map[string]struct {
		kubernetes, etcd string
		second           model.Host
		restores         bool
		want             string
	}{
		"no new host":     {"v1.14.10", "3.3.10", adopted, false, ""},
		"too old":         {"v1.16.15", "3.4.3", worker, false, "cannot add a node"},
		"too new":         {"v1.99.0", "3.7.5", worker, false, "newer quorate"},
		"promotion":       {"v1.99.0", "3.7.5", promoted, false, "newer quorate"},
		"member of 3.3":   {"v1.17.5", "3.3.10", blank, false, "no learners"},
		"worker with 3.3": {"v1.17.5", "3.3.10", worker, false, ""},
		"member of 3.4":   {"v1.17.5", "3.4.3", blank, false, ""},
		"cgroup v2":       {"v1.18.8", "3.4.3", worker, false, "cgroup v2"},
		"restore":         {"v1.14.10", "3.3.10", blank, true, ""},
	} {
		ob := &observe.Observation{Goal: &goal.Goal{}}
		ob.Goal.Artifacts.Versions.Kubernetes = c.kubernetes
		ob.Etcd.Status = map[model.HostID]etcd.Status{"a": {Version: c.etcd}}
		ob.Facts = map[model.HostID]inspect.Facts{"b": {CgroupV1: name != "cgroup v2"}}
		hosts := model.New("t")
		hosts.Put("a", adopted)
		hosts.Put("b", c.second)
		p := plan.Plan{Have: hosts, Want: hosts}
		if c.restores {
			p.Want.Recovery.NewHosts = model.SetOf[model.HostID]("b")
		}
		got := strings.Join(plan.Reasons(new(Engine).unable(t.Context(), ob, p)), "\n")
		if strings.HasPrefix(got, "b: ") != (c.want != "") || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
