package adopt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/testenv"
)

// withEventsEtcd gives each control plane node a second etcd unit, whose process is listed first.
func withEventsEtcd(t *testing.T) Survey {
	t.Helper()
	f := unitCluster(t, 2, "api.internal:6443")
	for i, x := range f.Machines[:2] {
		events := etcdUnit(x.Name, x.Internal)
		events.Unit, events.Argv = "etcd-events", []string{"etcd", "--data-dir=/srv/events",
			"--advertise-client-urls=https://" + x.Internal + ":2383", "--initial-advertise-peer-urls=https://" + x.Internal + ":2382"}
		f.Machines[i].Seen.Processes = slices.Insert(x.Seen.Processes, 0, events)
	}
	return f
}

func addAPIServerFlag(f Survey, flag string) {
	for _, x := range f.controlPlanes() {
		p := &x.Seen.Processes[slices.IndexFunc(x.Seen.Processes, func(p Process) bool { return p.Name == "kube-apiserver" })]
		p.Argv = append(p.Argv, flag)
	}
}

func TestSecondEtcd(t *testing.T) {
	for name, change := range map[string]func(Survey){
		"by --etcd-servers": func(f Survey) { addAPIServerFlag(f, "--etcd-servers=https://10.0.0.11:2379") },
		"by the member list": func(f Survey) {
			for i, m := range f.Members {
				f.Members[i].URLs = []string{"https://" + m.Address + ":2390"}
			}
		},
	} {
		f := withEventsEtcd(t)
		change(f)
		file, _ := adopted(t, f)
		if a := file.Spec.Adopted; !a.EtcdUnit || len(a.Units) > 0 || a.Paths["etcdData"] != "/srv/etcd" ||
			fmt.Sprint(a.Ports) != "map[etcdPeer:2390]" {
			t.Errorf("%s: %+v", name, a)
		}
	}
	file, report := adopted(t, withEventsEtcd(t))
	if a := file.Spec.Adopted; a.EtcdUnit || a.Paths["etcdData"] != "" || len(a.Ports) > 0 {
		t.Errorf("it guessed: %+v", a)
	}
	testenv.Contains(t, report, "etcd stays external: cp1 has several etcd processes")
}

// With expired certificates, the database is read from the member's data directory, even if only the other etcd still runs.
func TestSecondEtcdWhenExpired(t *testing.T) {
	f := withEventsEtcd(t)
	addAPIServerFlag(f, "--etcd-servers=https://10.0.0.11:2379")
	s := f.Machines[0].Seen
	s.Processes[1].failing = true
	s.Failing = []Process{s.Processes[1]}
	s.Processes = slices.Delete(s.Processes, 1, 2)
	h := &refusingHost{}
	if err := f.fromEtcd(t.Context(), h, s); !errors.Is(err, errRefused) || !strings.Contains(h.asked, "/srv/etcd/member") {
		t.Errorf("%v; it ran %s", err, h.asked)
	}
}

func TestEtcdOverrides(t *testing.T) {
	const remedy = "etcd-servers-overrides: []"
	for overrides, says := range map[string]string{
		"/events#https://a:2383;https://b:2383":              "warning: cp1, cp2: the API server stores events in another etcd",
		"/events#https://a:2383,apps/daemonsets#https://c:1": "stores events, apps/daemonsets in another etcd",
		"/events#https://10.0.0.11:2379":                     "",
	} {
		f := unitCluster(t, 2, "api.internal:6443")
		addAPIServerFlag(f, "--etcd-servers=https://10.0.0.11:2379")
		addAPIServerFlag(f, "--etcd-servers-overrides="+overrides)
		text, r, err := f.Make()
		if got := r.Summary(); err != nil || !strings.Contains(got, says) || strings.Contains(got, "another etcd") != (says != "") ||
			strings.Contains(got, remedy) != strings.HasPrefix(says, "warning") {
			t.Errorf("%s: %v\n%s", overrides, err, got)
		}
		if _, _, err := spec.Parse("cluster.yaml", append(text, "  components: {kube-apiserver: {extraArgs: {"+remedy+"}}}\n"...)); err != nil {
			t.Errorf("the file rejects the remedy: %v", err)
		}
	}
}

var errRefused = errors.New("refused")

// refusingHost records the commands that it is asked to run.
type refusingHost struct {
	thisMachine
	asked string
}

func (h *refusingHost) Run(_ context.Context, c host.Cmd) (host.Result, error) {
	h.asked += strings.Join(c.Args, " ")
	return host.Result{}, errRefused
}
