package etcdadmin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// guarded returns a healthy cluster of n control plane nodes. cp2 leads, or cp1 if it is alone.
func guarded(t *testing.T, n int) *Guard {
	t.Helper()
	cluster := observetest.Parse(t, spec.Init("prod"))
	cluster.File.Spec.Hosts = nil
	names := []model.HostID{"cp1", "cp2", "cp3", "cp4", "cp5"}[:n]
	for i, id := range names {
		cluster.File.Spec.Hosts = append(cluster.File.Spec.Hosts, spec.Host{Name: string(id), Address: "10.0.0.1" + string(rune('1'+i)),
			Roles: []string{spec.RoleControlPlane}})
	}
	want := cluster.Goal(t)
	g := &Guard{Hosts: map[model.HostID]host.Host{}, Say: t.Logf, Seen: &observe.Observation{
		Facts: map[model.HostID]inspect.Facts{}, Goal: want, Have: want.Want.Clone(),
		Etcd: observe.EtcdView{Agreed: true, Members: map[model.HostID]etcd.Member{}, Status: map[model.HostID]etcd.Status{}}}}
	lead := names[min(1, n-1)]
	for i, id := range names {
		m := etcd.Member{ID: uint64(100 + i), Name: string(id), ClientURLs: []string{"x"}}
		g.Seen.Etcd.Members[id] = m
		g.Seen.Etcd.Status[id] = etcd.Status{ID: m.ID, Leader: uint64(100 + slices.Index(names, lead)), DBSize: 5 << 20, DBSizeInUse: 3 << 20,
			Quota: 100 << 20}
		g.Seen.Facts[id] = inspect.Facts{EtcdHealth: true, EtcdLocal: true}
		g.Hosts[id] = hosttest.New(string(id))
	}
	return g
}

func (g *Guard) lose(id model.HostID) {
	g.Seen.Facts[id] = inspect.Facts{Err: errors.New("no route to host")}
	g.Seen.Have.Edit(id, func(h *model.Host) {
		h.Reached, h.Etcd.Healthy = model.Unknown[bool]("no route to host"), model.Is(false)
	})
	delete(g.Seen.Etcd.Status, id)
}

func (g *Guard) learns(id model.HostID) {
	m := g.Seen.Etcd.Members[id]
	m.Learner = true
	g.Seen.Etcd.Members[id] = m
	g.Seen.Have.Edit(id, func(h *model.Host) { h.Etcd.Member = model.Is(model.Learner) })
}

func TestOrder(t *testing.T) {
	for _, c := range []struct {
		n       int
		down    string
		learner model.HostID
		only    model.HostID
		outage  bool
		want    string // the order, or the text of the refusal
	}{
		{n: 3, want: "cp1 cp3 cp2"},
		{n: 3, only: "cp2", want: "cp2"},
		{n: 3, learner: "cp3", want: "cp1 cp2"},
		{n: 4, learner: "cp4", only: "cp1", want: "cp1"},
		{n: 3, learner: "cp3", only: "cp3", want: "refused: the member on cp3 is a learner"},
		{n: 3, only: "w1", want: "refused: w1 has no etcd member"},
		{n: 3, down: "cp3", want: "refused: cp3 could not be queried, so no other"},
		{n: 3, down: "cp3", only: "cp1", want: "refused: cp3 could not be queried, so etcd could lose quorum while cp1"},
		{n: 3, down: "cp3", only: "cp3", want: "refused: cp3 could not be queried"},
		{n: 3, down: "cp2 cp3", only: "cp1", want: "refused: too few etcd members are known to be healthy for quorum, and cp2, cp3 could not " +
			"be queried"},
		{n: 5, down: "cp3", want: "refused: cp3 could not be queried, so no other"},
		{n: 5, down: "cp3", only: "cp1", want: "cp1"},
		{n: 5, down: "cp3 cp4", only: "cp1", want: "refused: cp3 could not be queried, cp4 could not be queried, so etcd could lose"},
		{n: 2, want: "cp1 cp2"},
		{n: 2, outage: true, want: "cp1 cp2"},
		{n: 3, down: "cp3", only: "cp1", outage: true, want: "refused: cp3 could not be queried, so etcd could lose"},
		{n: 1, want: "refused: etcd cannot do without cp1"},
		{n: 1, only: "cp1", want: "refused: etcd cannot do without cp1"},
		{n: 1, outage: true, want: "cp1"},
	} {
		g := guarded(t, c.n)
		for _, id := range strings.Fields(c.down) {
			g.lose(model.HostID(id))
		}
		if c.learner != "" {
			g.learns(c.learner)
		}
		order, err := g.Order(c.only, c.outage)
		got := model.Join(order, " ")
		if err != nil {
			if got = "refused: " + err.Error(); !errors.As(err, new(Refused)) {
				got = err.Error()
			}
		}
		if !strings.HasPrefix(got, c.want) || err == nil && got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
	g := guarded(t, 3)
	g.Seen.Have.Conflict = "different clusters"
	if _, err := g.Order("", true); err == nil {
		t.Error("nothing stops when it is not certain which cluster this is")
	}
}

// What a login script prints is not mistaken for free space.
func TestSpace(t *testing.T) {
	g := guarded(t, 3)
	for free, ok := range map[string]bool{"99999999": true, "80000": false, "-": false} {
		g.Hosts["cp1"].(*hosttest.Fake).Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
			res, err := hosttest.Framed(stdin, "output", "/snap 1024 "+free+" 9 9 9\n")
			res.Stdout = append([]byte("/ 1024 99999999 9 9 9\n"), res.Stdout...)                   // what .bashrc prints
			return host.Result{Stdout: append(res.Stdout, "bye, all of you, said sshrc\n"...)}, err // and its exit trap
		}, "sh")
		if space, err := g.space(t.Context(), "cp1"); (err == nil && space.Require(100<<20) == nil) != ok {
			t.Errorf("%s KiB free: %v", free, err)
		}
	}
}

func TestSource(t *testing.T) {
	g := guarded(t, 3)
	for named, want := range map[model.HostID]model.HostID{"": "cp2", "cp1": "cp1", "w1": ""} {
		if at, err := g.Source(named); at != want || (want == "") != (err != nil) {
			t.Errorf("%q: %q, %v", named, at, err)
		}
	}
	g.learns("cp3")
	if at, err := g.Source("cp3"); err == nil {
		t.Errorf("from a learner: %s", at)
	}
	g = guarded(t, 3)
	st := g.Seen.Etcd.Status["cp1"]
	st.Alarms = []etcd.Alarm{{Member: g.Seen.Etcd.Members["cp2"].ID, Kind: etcd.Corrupt}}
	g.Seen.Etcd.Status["cp1"] = st
	if at, err := g.Source(""); !errors.As(err, new(Refused)) {
		t.Errorf("from a leader whose data is corrupt: %s", at)
	}
	g = guarded(t, 3)
	g.lose("cp2") // the leader, according to the others
	if at, err := g.Source(""); err == nil {
		t.Errorf("from a leader that cannot be reached: %s", at)
	}
	if at, err := g.Source("cp2"); err == nil {
		t.Errorf("from a host that cannot be reached: %s", at)
	}
	// Without a leader, a host must be named.
	for id, st := range g.Seen.Etcd.Status {
		st.Leader = 0
		g.Seen.Etcd.Status[id] = st
	}
	if at, err := g.Source(""); err == nil {
		t.Errorf("without a leader: %s", at)
	}
	if at, err := g.Source("cp1"); at != "cp1" || err != nil {
		t.Errorf("%q, %v", at, err)
	}
}

func TestMayDisarm(t *testing.T) {
	space, corrupt := Alarm{Host: "cp1", Kind: etcd.NoSpace}, Alarm{Host: "cp3", Kind: etcd.Corrupt}
	for _, c := range []struct {
		alarms            []Alarm
		size, used, quota int64
		says, refused     string
	}{
		{[]Alarm{space}, 50, 40, 100, "", ""},
		{[]Alarm{space}, 120, 40, 100, "", "takes 120.0 MiB"},
		{[]Alarm{space}, 120, 100, 100, "", "100.0 MiB in use"},
		{[]Alarm{space}, 120, 100, 0, "is unknown", ""},
		{[]Alarm{corrupt}, 120, 100, 100, "data on cp3 differs", ""},
		{[]Alarm{corrupt, space}, 120, 100, 100, "", "in use"},
	} {
		g := guarded(t, 3)
		g.Seen.Etcd.Status["cp2"] = etcd.Status{DBSize: c.size << 20, DBSizeInUse: c.used << 20, Quota: c.quota << 20}
		says, err := MayDisarm(c.alarms, g.Seen.Etcd)
		output, refused := strings.Join(says, "\n"), ""
		if err != nil {
			refused = err.Error()
		}
		if !strings.Contains(output, c.says) || (c.says == "") != (output == "") || !strings.Contains(refused, c.refused) ||
			(c.refused == "") != (refused == "") {
			t.Errorf("%+v: %q, %q", c, output, refused)
		}
	}
	g := guarded(t, 3)
	g.lose("cp3")
	if says, err := MayDisarm([]Alarm{space}, g.Seen.Etcd); err != nil || len(says) != 1 || !strings.Contains(says[0], "cp3") {
		t.Errorf("a member that could not be reached: %q, %v", says, err)
	}
}
