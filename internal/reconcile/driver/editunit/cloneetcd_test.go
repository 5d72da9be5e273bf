package editunit

import (
	"context"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/topology"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/sibling"
)

func TestClonedEtcdEnvironment(t *testing.T) {
	const env = "/etc/etcd.env"
	text := func(name, data, address string) string {
		return "ETCD_NAME=" + name + "\nETCD_DATA_DIR=" + data + "\nETCD_LISTEN_PEER_URLS=https://" + address + ":2380\n" +
			"ETCD_INITIAL_CLUSTER=etcd1=https://10.0.0.11:2380\nETCD_INITIAL_CLUSTER_STATE=existing\n"
	}
	for name, c := range map[string]struct{ onHost, otherUnitsRead, member, want string }{
		"no file":      {"", "", "etcd2", text("cp2", "/srv/etcd", "10.0.0.12")},
		"left behind":  {text("old", "/old", "10.9.9.9"), "/etc/other.env (ignore_errors=no)", "etcd2", text("cp2", "/srv/etcd", "10.0.0.12")},
		"shared":       {text("etcd1", "/own", "10.0.0.11"), env + " (ignore_errors=no)", "etcd2", text("cp2", "/own", "10.0.0.12")},
		"name is used": {"", "", "cp2", text("cp2-2", "/srv/etcd", "10.0.0.12")},
	} {
		h := hosttest.New("cp2")
		h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
			return hosttest.Framed(stdin, "output", c.otherUnitsRead+"\n")
		}, "sh")
		r, e := shrinking(h)
		e.Goal.Hosts["cp1"].Node.Address = "10.0.0.11"
		e.Goal.Hosts["cp2"] = &goal.Host{Node: topology.Node{Name: "cp2", Address: "10.0.0.12"}}
		e.Listed = map[model.HostID]etcd.Member{"cp1": {Name: "etcd1"}, "cp2": {Name: "cp2"}, "cp3": {Name: c.member}}
		u := remote.Unit{BinaryName: "etcd", Attributes: map[string]host.File{env: {Path: env}}, Written: service.Written{
			Files: []edit.File{{Path: "/u", Text: "[Service]\nEnvironmentFile=" + env + "\nExecStart=/bin/etcd\n"}},
			Env:   []edit.File{{Path: env, Text: text("etcd1", "/srv/etcd", "10.0.0.11")}}}}
		has := map[string][]byte{}
		if c.onHost != "" {
			has[env] = []byte(c.onHost)
		}
		files, err := cloneUnit(t.Context(), e, r, model.Etcd, sibling.PairFrom(e, "cp1"), u, has)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var all []string
		for _, f := range files {
			all = append(all, string(f.Content))
		}
		if got := strings.Join(all, "\n"); !strings.Contains(got, c.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}
