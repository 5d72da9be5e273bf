//go:build lab

package e2e

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
)

// testSquare is the conformance test. It runs one step at a time and compares the result with the step's modeled effect: Observe∘Do ==
// Effect∘Observe. A small cluster is created, gains and loses a control plane node, and is then reset and created again.
func testSquare(t *testing.T, c *cluster) {
	const a, b, w = "cp1", "cp2", "w1"
	bare := map[string][]string{}
	for _, h := range []string{a, b, w} {
		bare[h] = c.traces(t, h)
	}
	whole := c.load(t)
	small := *whole
	small.Spec.Hosts = slices.DeleteFunc(slices.Clone(whole.Spec.Hosts), func(h spec.Host) bool { return h.Name == b })
	hosts := map[model.HostID]host.Host{}
	for _, h := range whole.Spec.Hosts {
		hosts[model.HostID(h.Name)] = connection(t, whole, h)
	}
	arts := stored(t, whole)
	for _, part := range []struct {
		name  string
		file  *spec.Cluster
		hosts map[model.HostID]host.Host
		nodes []string
		first func()
	}{
		{"create", &small, map[model.HostID]host.Host{model.HostID(a): hosts[model.HostID(a)], model.HostID(w): hosts[model.HostID(w)]},
			[]string{a, w}, nil},
		{"grow", whole, hosts, []string{a, b, w}, func() {
			// Simulate an addon that was enabled and is now disabled.
			c.kubectl(t, a, "-n", "kube-system", "patch", "configmap", "quorate-addons", "--type=merge", "-p",
				`{"data":{"metrics-server":"older"}}`)
		}},
		{"shrink", &small, hosts, []string{a, w}, nil},
	} {
		if part.first != nil {
			part.first()
		}
		if !t.Run(part.name, func(t *testing.T) { square(t, engine.New(part.file, arts, part.hosts)) }) {
			return
		}
		c.nodesReady(t, w, part.nodes...)
		c.oneEtcd(t, without(part.nodes, w)...)
	}
	c.left(t, b, bare[b])
	c.on(t, w, `mkdir -p /tmp/namespace-dev-e2e/dev`) // as systemd leaves it if a unit is stopped at the wrong moment
	t.Run("reset", func(t *testing.T) { reset(t, c, bare) })
}

// square converges the hosts to the engine's cluster file one step at a time. It plans each step after it has observed the effect of the
// previous one.
func square(t *testing.T, e *engine.Engine) {
	kinds := map[string]int{}
	ob, err := e.Observe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for range 100 {
		p := plan.Make(ob.Have, ob.Goal.Want, step.Rules())
		if len(p.Blocked)+len(p.Deferred) > 0 {
			t.Fatalf("not all can be done:\n%s", p.Text())
		}
		if p.Empty() {
			t.Logf("steps: %v", kinds)
			return
		}
		s := next(p.Stages[0].Steps)
		kinds[s.About().Kind]++
		if err := e.Do(t.Context(), ob, s); err != nil {
			t.Fatalf("%s: %v", s.About().Key(), err)
		}
		ob = holds(t, e, s, ob.Have)
	}
	t.Errorf("still not done: %v", kinds)
}

// next returns the first step, but defers addons until no other step is left: their pods may not all run before the last node has joined.
func next(steps []plan.Step) plan.Step {
	i := slices.IndexFunc(steps, func(s plan.Step) bool {
		return s.About().Kind != "addon-coredns" && s.About().Kind != "addon-metrics-server"
	})
	return steps[max(i, 0)]
}

// holds polls until the observed state is exactly what the step's Effect predicts.
func holds(t *testing.T, e *engine.Engine, s plan.Step, before model.Cluster) *observe.Observation {
	t.Helper()
	want := before.Clone()
	s.Effect(&want)
	was, should := leaves(before), leaves(want)
	key, began := s.About().Key(), time.Now()
	var wrong []string
	for time.Since(began) < patience/3 {
		ob, err := e.Observe(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		is := leaves(ob.Have)
		wrong = nil
		for _, path := range slices.Sorted(maps.Keys(is)) {
			w, s, i := was[path], should[path], is[path]
			if i != s && !(w == s && comesAlong(path, w, i, ob.Have)) {
				wrong = append(wrong, fmt.Sprintf("%s was %s, should be %s, is %s", path, w, s, i))
			}
		}
		if len(wrong) == 0 {
			return ob
		}
	}
	t.Fatalf("%s: %s", key, strings.Join(wrong, "\n\t"))
	return nil
}

// comesAlong reports whether a fact may change although no step's Effect says so:
//   - Once the keys exist, facts from the API or etcd are unknown while these do not respond.
//   - A node becomes Ready by itself, and NotReady some time after its kubelet stops.
//   - An etcd member keeps exiting once it learns that it was removed.
func comesAlong(path, was, is string, now model.Cluster) bool {
	told := strings.Contains(path, ".Node.") || strings.HasPrefix(path, "addon ") || strings.HasSuffix(path, ".Etcd.Member") ||
		strings.HasSuffix(path, ".Departed")
	if told && (was == unknown || is == unknown) {
		return true
	}
	if id, ok := strings.CutSuffix(path, ".Node.Ready"); ok {
		h := now.Hosts[model.HostID(id)]
		return is == `"false"` || h.Runs(model.Kubelet)
	}
	if id, ok := strings.CutSuffix(path, ".Components.etcd.Running"); ok {
		return is == `""` && now.Hosts[model.HostID(id)].Etcd.Member.Is(model.NoMember)
	}
	return false
}

const unknown = "unknown"

// leaves flattens a cluster into a map from the path of each fact to its value.
func leaves(c model.Cluster) map[string]string {
	out := map[string]string{"minted": text(reflect.ValueOf(c.CAsCreated)), "conflict": c.Conflict}
	for name, digest := range c.Addons {
		out["addon "+name] = text(reflect.ValueOf(digest))
	}
	for id, h := range c.Hosts {
		walk(string(id), reflect.ValueOf(h), out)
	}
	return out
}

func walk(path string, v reflect.Value, out map[string]string) {
	switch {
	case strings.HasPrefix(v.Type().Name(), "Known["):
		out[path] = text(v)
	case v.Type() == reflect.TypeFor[model.HostSet]():
		out[path] = fmt.Sprint(v)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			walk(path+"."+v.Type().Field(i).Name, v.Field(i), out)
		}
	case v.Kind() == reflect.Array:
		for i := range v.Len() {
			walk(path+"."+model.Component(i).String(), v.Index(i), out)
		}
	default:
		out[path] = fmt.Sprintf("%v", v)
	}
}

// text formats a Known value, omitting the reason why it is unknown.
func text(known reflect.Value) string {
	if !known.FieldByName("known").Bool() {
		return unknown
	}
	return fmt.Sprintf("%q", known.Interface())
}

// stored returns the artifacts for a cluster file from the artifact store.
func stored(t *testing.T, file *spec.Cluster) goal.Artifacts {
	t.Helper()
	var a goal.Artifacts
	store, err := artifact.OpenStore("")
	if err != nil {
		t.Fatal(err)
	}
	if a.Versions, err = artifact.Resolve(file.Spec.Kubernetes.Version, file.Spec.Artifacts.Versions); err != nil {
		t.Fatal(err)
	}
	source, err := artifact.NewSource(file.Spec.Artifacts.Source, store, artifact.Trust{}, "")
	if err != nil {
		t.Fatal(err)
	}
	if a.AMD64.Binaries, err = source.Fetch(t.Context(), a.Versions, spec.AMD64, artifact.SystemdNames(), nil); err != nil {
		t.Fatal(err)
	}
	if file.Spec.LoadBalancer.Kind == spec.BuiltinBalancer {
		lb, err := artifact.Own(t.Context(), store, artifact.Balancer, spec.AMD64, nil)
		if err != nil {
			t.Fatal(err)
		}
		a.AMD64.Binaries = append(a.AMD64.Binaries, lb)
	}
	if a.AMD64.Images, err = source.Images(t.Context(), a.Versions, spec.AMD64, "systemd", artifact.SystemdImages(false), nil); err != nil {
		t.Fatal(err)
	}
	return a
}

// reset checks that quorate reset cleans the hosts and reports where it kept data, and that the hosts can form a new cluster.
func reset(t *testing.T, c *cluster, bare map[string][]string) {
	ca := c.on(t, "cp1", holdsCA)
	r := run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0).says(t, "/var/lib/quorate/kept/")
	for h := range bare {
		c.left(t, h, bare[h])
		if c.on(t, h, `find /var/lib/quorate/kept -path '*/etc/kubernetes/pki/ca.crt' | wc -l`) == "0" {
			t.Errorf("%s: the CA's certificate was not kept\n%s%s", h, r.out, r.err)
		}
	}
	if c.on(t, "cp1", `find /var/lib/quorate/kept -path '*/var/lib/etcd/member' | wc -l`) == "0" {
		t.Error("etcd's data was not kept")
	}
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0) // idempotent
	c.config = ""
	c.converge(t)
	c.nodesReady(t, "w1", slices.Sorted(maps.Keys(bare))...)
	if c.on(t, "cp1", holdsCA) == ca {
		t.Error("the new cluster has the CA of the old one")
	}
}

// left compares a host with its state before quorate first ran on it.
func (c *cluster) left(t *testing.T, h string, bare []string) {
	t.Helper()
	after := c.traces(t, h)
	for _, l := range after {
		if !slices.Contains(bare, l) {
			t.Errorf("%s: left behind: %s", h, l)
		}
	}
	for _, l := range bare {
		if !slices.Contains(after, l) {
			t.Errorf("%s: gone, but not quorate's: %s", h, l)
		}
	}
}

// traces lists everything on a host that a cluster could leave behind.
func (c *cluster) traces(t *testing.T, h string) []string {
	t.Helper()
	out := c.on(t, h, `cd /
find etc opt usr/local usr/libexec root home var/lib var/log tmp srv -xdev \( -path var/lib/quorate -o -path var/lib/systemd -o -path var/lib/dpkg -o -path var/lib/apt -o -path var/log/journal \) -prune -o ! -name 'wtmp' -printf 'file %p %M\n' 2>/dev/null
sed 's/^/hosts file: /' etc/hosts
systemctl list-unit-files --no-legend --plain --no-pager | tr -s ' ' | sed 's|^|unit file: |; s| *$||'
systemctl list-units --all --no-legend --plain --no-pager '*kube*' '*quorate*' '*etcd*' '*containerd*' '*nginx*' | tr -s ' ' | sed 's|^|unit: |; s| *$||'
ip -o link | sed 's/^[0-9]*: \([^:@]*\).*/link \1/'
ip route | sed 's/^/route /'; ip -6 route | sed 's/^/route /'
nft list ruleset 2>/dev/null | grep -v -e '^[^ 	]*$' -e 'type .* hook' -e '^	*}$' -e '^	*chain' -e '^table' | sed 's/^/rule /'
nft list tables | grep -v -E 'ip6? (nat|filter|mangle)$' | sed 's/^/nft /'
ss -Hltun | awk '{print "listens " $1, $5}' | sed 's/:[0-9]*$/&/'
cut -d' ' -f5 proc/self/mountinfo | sed 's/^/mount /'
ps -eo comm= | grep -E 'kube|etcd|containerd|nginx|coredns|pause|metrics' | sed 's/^/process /'
true`)
	return strings.Split(out, "\n")
}
