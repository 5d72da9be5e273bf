package sibling

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
)

func TestCarry(t *testing.T) {
	many := ""
	for i := range 65 {
		many += fmt.Sprintf("644 1 /etc/extra/%d\n", i)
	}
	for _, c := range []struct{ name, list, wrong string }{
		{name: "files", list: "600 5 /etc/extra/key\n644 3 /etc/extra/a b\n"},
		{name: "twice", list: "600 5 /etc/extra/key\n644 3 /etc/extra/a b\n600 5 /etc/extra/key\n"},
		{name: "closed to all", list: "0 5 /etc/extra/key\n644 3 /etc/extra/a b\n"},
		{name: "nowhere", list: "absent 0 /etc/gone\n", wrong: "/etc/gone exists neither on cp1 nor on cp2"},
		{name: "data", list: "644 900000 /etc/extra/key\n644 900000 /etc/extra/a b\n", wrong: "too much to copy as configuration"},
		{name: "many", list: many, wrong: "too much to copy as configuration"},
	} {
		t.Run(c.name, func(t *testing.T) {
			from := hosttest.New("cp1")
			from.Put("/etc/extra/key", "12345")
			from.Put("/etc/extra/a b", "abc")
			for i := range 65 {
				from.Put(fmt.Sprint("/etc/extra/", i), "1")
			}
			from.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
				return hosttest.Framed(stdin, "output", c.list)
			}, "sh")
			files, err := readFiles(t.Context(), from, "cp2", []string{"/etc/extra"})
			if c.wrong != "" {
				if err == nil || !strings.Contains(err.Error(), c.wrong) || !strings.Contains(err.Error(), "nothing was changed") {
					t.Errorf("%v", err)
				}
				return
			}
			if err != nil || len(files) != 2 || files[0].Path != "/etc/extra/key" || files[0].Mode != 0o600 || string(files[0].Content) != "12345" ||
				!files[0].Secret || files[1].Path != "/etc/extra/a b" || files[1].Mode != 0o644 {
				t.Errorf("%v %v", files, err)
			}
		})
	}
}

// A name is reported as unresolvable only if the host was able to try.
func TestResolves(t *testing.T) {
	file := &spec.Cluster{Spec: spec.Spec{LoadBalancer: spec.LoadBalancer{Kind: spec.ExternalBalancer}}}
	h := hosttest.New("cp2")
	e := remote.Env{Host: h, Goal: &goal.Goal{File: file}}
	e.Goal.Base.Spec = file.Spec
	h.Exit(2, "", "sh")
	if err := resolves(t.Context(), e); err == nil || !strings.Contains(err.Error(), "cannot be resolved on cp2") {
		t.Errorf("unknown name: %v", err)
	}
	h.Exit(127, "getent: not found", "sh")
	if err := resolves(t.Context(), e); err == nil || !strings.Contains(err.Error(), "getent: not found") {
		t.Errorf("no getent: %v", err)
	}
	h.Down(host.ErrUnreachable)
	if err := resolves(t.Context(), e); !errors.Is(err, host.ErrUnreachable) {
		t.Errorf("unreachable host: %v", err)
	}
}

// Adopted nodes are preferred. If they are down, a node that quorate added has the same files.
func TestSibling(t *testing.T) {
	runs := model.Host{Reached: model.Is(true)}
	runs.Components[model.APIServer].Running = model.Is("digest")
	idle := model.Host{Reached: model.Is(true)}
	worker := idle
	worker.Components[model.APIServer].Disk = model.Is("")
	dead := model.Host{Reached: model.Is(false)}
	for _, c := range []struct {
		name          string
		cp1, cp2, cp3 model.Host
		want          string
	}{
		{"found", runs, runs, runs, "cp1"},
		{"found, at rest", idle, runs, runs, "cp1"},
		{"the found one is dead", dead, runs, runs, "cp2"},
		{"the found one becomes a control plane, too", worker, runs, runs, "cp2"},
		{"the next one has not joined yet", dead, idle, runs, "cp3"},
		{"it is being replaced", runs, idle, idle, "cp1"},
		{"none", dead, idle, dead, ""},
	} {
		g := &goal.Goal{Hosts: map[model.HostID]*goal.Host{"w1": {}}}
		for _, id := range []model.HostID{"cp1", "cp2", "cp3", "cp4"} {
			g.Hosts[id] = &goal.Host{Node: topology.Node{ControlPlane: true}, Origin: map[model.HostID]model.Origin{"cp1": model.FoundPods}[id]}
		}
		have := model.Cluster{Hosts: map[model.HostID]model.Host{"cp1": c.cp1, "cp2": c.cp2, "cp3": c.cp3, "cp4": runs, "w1": runs}}
		if c.name == "it is being replaced" {
			delete(g.Hosts, "cp1")
		}
		h, err := ControlPlaneNode(remote.Env{Host: hosttest.New("cp4"), Goal: g, Have: have,
			On: func(id model.HostID) host.Host { return hosttest.New(string(id)) }})
		if (err != nil) != (c.want == "") || err == nil && h.Name() != c.want {
			t.Errorf("%s: from %v, %v; want %q", c.name, h, err, c.want)
		}
	}
}

func TestAnotherHostsManifestsAreNotCopied(t *testing.T) {
	paths := strings.Fields("/etc/kubernetes /etc/kubernetes/ /etc/kubernetes/pki /etc/kubernetes/audit /etc/kube")
	got := portablePaths(layout.Kubeadm(), paths)
	if want := "/etc/kube /etc/kubernetes/audit"; strings.Join(got, " ") != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

// After an address change, the API stays down until the control plane nodes have their new settings.
func TestJoinedNodeNeedsNoAPI(t *testing.T) {
	for _, c := range []struct {
		name, manifest string
		moving, needs  bool
	}{{name: "new", needs: true}, {name: "joined", manifest: "digest"}, {name: "stopped for a move", moving: true}} {
		have := model.Host{Move: model.Move{Begun: c.moving}}
		have.Components[model.APIServer].Disk = model.Is(c.manifest)
		down := errors.New("no API server responds")
		e := remote.Env{Host: hosttest.New("cp2"), Have: model.Cluster{Hosts: map[model.HostID]model.Host{"cp2": have}},
			Goal: &goal.Goal{File: &spec.Cluster{}, Layout: layout.Layout{Origins: model.AllOf(model.FoundPods)}},
			API:  func(context.Context) (*kubeapi.Client, error) { return nil, down }}
		_, err := FilesToJoin(t.Context(), e, &goal.Host{Node: topology.Node{ControlPlane: true}})
		if (err != nil) != c.needs || c.needs && !errors.Is(err, down) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
