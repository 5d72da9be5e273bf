package editunit

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/driver/change"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/util/testenv"
)

// written returns a file from the cluster that test/foreign/binary.sh creates.
func written(t *testing.T, name string) string {
	t.Helper()
	return string(testenv.ReadFile(t, filepath.Join("..", "..", "..", "ops", "adopt", "units", "testdata", name)))
}

// shrinking returns a request for the first of three control plane nodes, while the other two are being removed.
func shrinking(h host.Host) (change.Request, remote.Env) {
	at := layout.Systemd().With(map[string]string{"loadBalancer": "/data/k8s/kube-nginx/kube-nginx.conf"}, nil,
		map[string]string{"etcd": "kube-etcd"})
	at.Origins = model.AllOf(model.FoundUnits)
	have := model.New("t")
	for _, id := range []model.HostID{"cp1", "cp2", "cp3"} {
		have.Put(id, model.Host{Etcd: model.EtcdState{Data: model.Is(true)}, Origin: model.FoundUnits})
	}
	e := remote.Env{Host: h, Have: have, Goal: &goal.Goal{Layout: at,
		Hosts: map[model.HostID]*goal.Host{"cp1": {Node: topology.Node{Name: "cp1"}}}},
		Say: func(string, ...any) {}, Keep: func(string, string) {},
		At: func(address string) model.HostID {
			for i, id := range []model.HostID{"cp1", "cp2", "cp3"} {
				if strings.Contains(address, fmt.Sprintf("10.0.0.1%d", i+1)) {
					return id
				}
			}
			return model.HostID(address)
		}}
	cp1 := model.SetOf[model.HostID]("cp1")
	want := model.Host{Backends: model.Is(cp1), EtcdVia: model.Is(model.Route{Kind: model.EachDirectly, Backends: cp1})}
	return change.Request{Want: &want}, e
}

// Only the removed hosts are deleted from a unit. Every other byte stays, as do its mode, its owner and any unknown server.
func TestTakesLeavingOutOfUnits(t *testing.T) {
	for _, c := range []struct {
		v              model.Component
		file, was, now string
	}{
		{model.APIServer, "kube-apiserver.service",
			"--etcd-servers=https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379", "--etcd-servers=https://10.0.0.11:2379"},
		{model.Etcd, "kube-etcd.service",
			"--initial-cluster=10.0.0.11=https://10.0.0.11:2380,10.0.0.12=https://10.0.0.12:2380,10.0.0.13=https://10.0.0.13:2380",
			"--initial-cluster=10.0.0.11=https://10.0.0.11:2380"},
	} {
		text, path := written(t, c.file), "/etc/systemd/system/"+c.file
		if !strings.Contains(text, c.was) {
			t.Fatalf("%s has no %s:\n%s", c.file, c.was, text)
		}
		h := hosttest.New("cp1")
		h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
			return hosttest.Framed(stdin, "unit "+c.file, "FragmentPath="+path+"\n", "file "+path, text, "mode "+path, "640 0:4 root:adm\n",
				"output", "")
		}, "sh")
		r, e := shrinking(h)
		if err := editFlags(t.Context(), e, r, c.v); err != nil {
			t.Fatal(err)
		}
		f, there := h.File(path)
		if want := strings.Replace(text, c.was, c.now, 1); !there || string(f.Content) != want || f.Mode != 0o640 || f.Owner != "root:adm" {
			t.Errorf("mode %o, owner %s\n%s", f.Mode, f.Owner, f.Content)
		}
	}
}

// A member that has lost its data is never started with its unit's old list: with --initial-cluster-state=new, it would bootstrap an
// empty cluster.
func TestEmptyMemberAsksWhoThereIs(t *testing.T) {
	h := hosttest.New("cp1")
	h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
		return hosttest.Framed(stdin, "unit kube-etcd.service", "FragmentPath=/u\n", "file /u", written(t, "kube-etcd.service"),
			"mode /u", "644 0:0 root:root\n", "output", "")
	}, "sh")
	r, e := shrinking(h)
	r.Set = []model.Component{model.Etcd}
	e.Have.Edit("cp1", func(h *model.Host) {
		h.Etcd.Data, h.Components[model.Etcd].Disk = model.Is(false), model.Is(service.AsFound)
	})
	none := errors.New("no member answers")
	e.Etcd = func(context.Context) (*etcd.Client, error) { return nil, none }
	if err := Apply(t.Context(), e, r); !errors.Is(err, none) {
		t.Errorf("%v; it ran %q", err, h.Ran())
	}
}

// A running member restarts only for a new binary.
func TestMemberRestartsForItsProgram(t *testing.T) {
	for running, restarts := range map[string]bool{service.AsFound: false, service.OtherBinary: true} {
		h, restarted := hosttest.New("cp1"), false
		h.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
			restarted = restarted || strings.Contains(fmt.Sprint(c.Args, string(stdin)), "systemctl restart")
			return hosttest.Framed(stdin, "output", "")
		}, "sh")
		r, e := shrinking(h)
		r.Set, r.Want.Components[model.Etcd].Disk = []model.Component{model.Etcd}, model.Is(service.AsFound)
		e.Have.Edit("cp1", func(h *model.Host) {
			h.Components[model.Etcd] = model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is(running)}
		})
		if err := Apply(t.Context(), e, r); err != nil || restarted != restarts {
			t.Errorf("running %q: restarted: %t, %v", running, restarted, err)
		}
	}
}

// A clone that was interrupted before its unit was enabled must still start at boot. Adopted hosts' units stay as they are.
func TestInterruptedCloneIsEnabled(t *testing.T) {
	for _, cloned := range []bool{true, false} {
		h, enabled := hosttest.New("cp1"), false
		h.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
			enabled = enabled || strings.Contains(fmt.Sprint(c.Args, string(stdin)), "systemctl enable")
			return hosttest.Framed(stdin, "output", "")
		}, "sh")
		r, e := shrinking(h)
		r.Set, e.Goal.Hosts["cp1"].Joins = []model.Component{model.Scheduler}, cloned
		e.Have.Edit("cp1", func(h *model.Host) {
			h.Components[model.Scheduler] = model.ComponentState{Disk: model.Is(service.AsFound), Running: model.Is("")}
		})
		if err := Apply(t.Context(), e, r); err != nil || enabled != cloned {
			t.Errorf("cloned: %t, enabled: %t, %v", cloned, enabled, err)
		}
	}
}

// nginx validates the new configuration with the unit's own command line.
func TestLeadsAway(t *testing.T) {
	unit, config, args := written(t, "kube-nginx.service"), written(t, "kube-nginx.conf"), []string(nil)
	h := hosttest.New("cp1")
	h.Put("/data/k8s/kube-nginx/kube-nginx.conf", config)
	h.Handle(func(_ context.Context, c host.Cmd, stdin []byte) (host.Result, error) {
		args = c.Args
		return hosttest.Framed(stdin, "unit kube-nginx.service", "FragmentPath=/u\n", "file /u", unit, "mode /u", "644 0:0 root:root\n",
			"output", "/kept\n")
	}, "sh")
	r, e := shrinking(h)
	if err := updateNginx(t.Context(), e, r); err != nil {
		t.Fatal(err)
	}
	want := config
	for _, n := range []string{"12", "13"} {
		want = strings.Replace(want, "      server 10.0.0."+n+":6443 max_fails=3 fail_timeout=30s;\n", "", 1)
	}
	if f, _ := h.File("/data/k8s/kube-nginx/kube-nginx.conf.quorate"); string(f.Content) != want || len(want) == len(config) {
		t.Errorf("nginx gets\n%s", f.Content)
	}
	tail := []string{"/opt/k8s/bin/nginx", "-c", "/data/k8s/kube-nginx/kube-nginx.conf.quorate", "-p", "/data/k8s/kube-nginx"}
	if len(args) < 5 || !slices.Equal(args[len(args)-5:], tail) {
		t.Errorf("it is tested by %q", args)
	}
}
