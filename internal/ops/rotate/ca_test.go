package rotate

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// simulated returns a healthy cluster and its goal.
func simulated(t *testing.T, kind string) (have, want model.Cluster) {
	kind, dedicated := strings.CutPrefix(kind, "dedicated ")
	ways, others := map[string]steptest.Routing{"systemd": steptest.Builtin, "haproxy": steptest.HAProxy, "kubeadm": steptest.Kubeadm,
		"units": steptest.Local, "adopted": steptest.Kubeadm, "etcd unit": steptest.Kubeadm}[kind], "w1 w2"
	if kind == "haproxy" {
		others = "lb1 lb2 w1 w2"
	}
	have, want = steptest.MadeBy(ways, "cp1 cp2 cp3", others), steptest.WantBy(ways, "cp1 cp2 cp3", others)
	if kind == "adopted" || kind == "etcd unit" {
		have, want = steptest.Adopted(have, want)
	}
	if kind == "units" {
		have, want = steptest.Handmade(have, want)
	}
	if pods := have.At("cp1").Components[model.Etcd].Pod; pods != (ways == steptest.Kubeadm) {
		t.Fatalf("%s: etcd is a pod: %t", kind, pods)
	}
	if kind == "etcd unit" {
		for _, c := range []*model.Cluster{&have, &want} {
			c.Origins[model.Etcd] = model.FoundUnits
			for _, id := range c.Critical() {
				c.Edit(id, func(h *model.Host) { h.Components[model.Etcd].Pod = false })
			}
		}
	}
	for _, c := range []*model.Cluster{&have, &want} {
		for _, id := range c.Critical() {
			if dedicated {
				steptest.MoveEtcd(c, id, "etcd-"+id)
				c.Edit(id, func(h *model.Host) {
					h.Etcd.Data, h.Etcd.Member = model.Is(false), model.Is(model.NoMember)
					h.EtcdVia = model.Is(model.Route{Kind: model.EachDirectly, Backends: steptest.Hosts("etcd-cp1 etcd-cp2 etcd-cp3")})
				})
			}
		}
	}
	p := plan.Make(have, want, step.Rules())
	if len(p.Blocked) > 0 {
		t.Fatal(p.Text())
	}
	return p.Last(), want
}

// loaded tracks the generation of the CAs with which each component last started.
type loaded map[model.HostID][model.NumComponents]model.Generations

// check fails if two components could reject each other, which generations that are not consecutive do.
func (l loaded) check(t *testing.T, c model.Cluster, before model.Cluster, steps model.Generation) {
	t.Helper()
	for id, h := range c.Hosts {
		is := l[id]
		for _, k := range model.CAKeys {
			for _, v := range k.Readers() {
				was, now := before.Hosts[id].Components[v].Running, h.Components[v].Running
				if h.Runs(v) && now != model.OlderKeys() && was != now {
					if is[v][k] = h.Keyring.Generations[k]; !h.Certs.Or(model.Installed{}).Valid && h.Roles.Node() {
						t.Fatalf("%s on %s starts with certificates of the wrong CA", v, id)
					}
				}
				if v == model.Etcd && is[v][k].Phase() == model.AcceptBoth && h.Keyring.Generations[k] == is[v][k]+1 {
					is[v][k]++ // it trusts the same CAs
				}
				if h.Runs(v) && h.Trusts(k) && is[v][k]+steps < c.Generations[k] {
					t.Fatalf("%s on %s has generation %d of the %s, and the cluster %d", v, id, is[v][k], k, c.Generations[k])
				}
			}
		}
		l[id] = is
	}
}

// killedAfterEachStep repeats a command until it has nothing left to do for the generations that it first aimed at. Each run is killed
// after one step, and in the middle of it.
func killedAfterEachStep(t *testing.T, c, want model.Cluster, r CARequest, l loaded) model.Cluster {
	t.Helper()
	first, _ := r.rotation(c, false)
	for range 500 {
		pending := plan.Make(c, want, step.Rules())
		behind := slices.ContainsFunc(model.CAKeys, func(k model.Key) bool { return c.Generations[k] < first.Until[k] })
		if len(pending.Blocked) == 0 && step.OnlyRecords(pending) && !behind {
			return c
		}
		run, refusal := r.rotation(c, !step.OnlyRecords(pending))
		rules := append(step.Rules(), run.Rule)
		p := plan.Make(c, want, rules)
		if refusal != "" || len(p.Stages) == 0 || len(p.Blocked) > 0 || p.Risk() == plan.Outage {
			t.Fatalf("%s\n%s", refusal, p.Text())
		}
		s, half, before := p.Stages[0].Steps[0], c.Clone(), c.Clone()
		s.Interim(&half)
		if resumed := plan.Make(steptest.Observed(half), want, rules); resumed.Last().Generations != p.Last().Generations ||
			len(resumed.Blocked) > 0 || resumed.Risk() == plan.Outage {
			t.Fatalf("killed in %s:\n%s", s.About().Key(), resumed.Text())
		}
		_, advances := s.(certs.RotateCAs)
		if advances && plan.Make(steptest.Observed(c, "cp3"), want, rules).Last().Generations != c.Generations {
			t.Fatalf("%s runs without cp3", s.About().Key())
		}
		s.Effect(&c)
		l.check(t, c, before, model.Generation(1+model.Ordinal(r.Rollback)))
	}
	t.Fatal("it does not end")
	return c
}

func TestCARotationOnPaper(t *testing.T) {
	for _, kind := range []string{"systemd", "haproxy", "kubeadm", "adopted", "etcd unit", "dedicated etcd unit", "units"} {
		for name, c := range map[string]struct {
			runs []CARequest
			end  [3]model.Generation
		}{
			"all at once":   {[]CARequest{{Now: true}}, [3]model.Generation{3, 3, 3}},
			"etcd in steps": {[]CARequest{{CAs: []model.Key{model.EtcdCA}}, {}, {}}, [3]model.Generation{0, 3, 0}},
			"not etcd":      {[]CARequest{{CAs: []model.Key{model.KubernetesCA, model.FrontProxyCA}, Now: true}}, [3]model.Generation{3, 0, 3}},
			"rolled back":   {[]CARequest{{}, {}, {Rollback: true}}, [3]model.Generation{6, 6, 6}},
		} {
			if kind == "dedicated etcd unit" && name != "all at once" { // eight hosts are slow to simulate
				continue
			}
			t.Run(kind+", "+name, func(t *testing.T) {
				t.Parallel()
				have, want := simulated(t, kind)
				l := loaded{}
				for _, r := range c.runs {
					have = killedAfterEachStep(t, have, want, r, l)
				}
				if got := have.Generations[model.KubernetesCA:]; !slices.Equal(got, c.end[:]) {
					t.Errorf("it ends at %v", got)
				}
			})
		}
	}
}

// kube-vip reads its kubeconfig only at startup, so no phase may begin before it has restarted for the previous one.
func TestKubeVIPRestartsInEachPhase(t *testing.T) {
	for _, c := range []struct {
		ca       model.Key
		updated  bool
		restarts int
	}{{model.KubernetesCA, true, 3}, {model.KubernetesCA, false, 0}, {model.EtcdCA, true, 0}} {
		have, want := simulated(t, "adopted")
		have.KubeVIP = model.KubeVIP{Address: "192.0.2.100", Source: "cp1", Holder: "cp1"}
		for _, id := range have.Critical() {
			have.Edit(id, func(h *model.Host) { h.KubeVIP = model.KubeVIPPod{Installed: true, Running: true, Updated: c.updated} })
		}
		run, _ := CARequest{CAs: []model.Key{c.ca}, Now: true}.rotation(have, false)
		p := plan.Make(have, want, append(step.Rules(), run.Rule))
		if p.Last().Generations[c.ca] != 3 || p.Risk() == plan.Outage || strings.Count(p.Text(), "restart kube-vip") != 3*c.restarts {
			t.Errorf("%+v:\n%s", c, p.Text())
		}
		if c.restarts > 0 {
			have.Edit("cp2", func(h *model.Host) { h.KubeVIP.Stale = true })
			testenv.Contains(t, fmt.Sprint(certs.CAsSettled(have, want)), "kube-vip on cp2")
		}
	}
}

func TestPodsRestartOncePerPhase(t *testing.T) {
	have, want := simulated(t, "adopted")
	run, _ := CARequest{}.rotation(have, false)
	text := plan.Make(have, want, append(step.Rules(), run.Rule)).Text()
	if strings.Count(text, "restart etcd") != 3 || strings.Contains(text, "restart kube-apiserver") {
		t.Errorf("each API server should restart only with its etcd member:\n%s", text)
	}
}

func TestWorkerMissesCARotation(t *testing.T) {
	have, want := simulated(t, "systemd")
	run, _ := CARequest{Now: true}.rotation(have, false)
	rules, seen := append(step.Rules(), run.Rule), steptest.Observed(have, "w2")
	p := plan.Make(seen, want, rules)
	if len(p.Blocked) > 0 || p.Last().Generations[model.KubernetesCA] != 3 {
		t.Fatal(p.Text())
	}
	back := plan.Make(steptest.Back(have, p.Last(), "w2"), want, step.Rules())
	if err := certs.CAsSettled(back.Last(), want); err != nil || !strings.Contains(back.Text(), "update the CA files") {
		t.Errorf("%v:\n%s", err, back.Text())
	}
	seen.Edit("w2", func(h *model.Host) { h.Node.Ready = model.Is(true) })
	if p := plan.Make(seen, want, rules); len(p.Blocked) == 0 {
		t.Errorf("a worker that only SSH cannot reach would be cut off:\n%s", p.Text())
	}
}

func TestNoCARotationDuringRecovery(t *testing.T) {
	have, want := simulated(t, "systemd")
	have.Edit("cp1", func(h *model.Host) { h.Etcd.Recovery.Chosen.ID = "1" })
	if err := certs.CAsSettled(have, want); err == nil || !strings.Contains(err.Error(), "recovery") {
		t.Error(err)
	}
}

func TestOldUsersInAuditLog(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	line := func(user, cert string, hoursAgo time.Duration) string {
		return fmt.Sprintf(`{"kind":"Event","user":{"username":%q,"extra":{"authentication.kubernetes.io/credential-id":["X509SHA256=%s"]}},`+
			`"sourceIPs":["192.0.2.7"],"requestReceivedTimestamp":%q}`+"\n", user, cert,
			now.Add(-hoursAgo*time.Hour).UTC().Format("2006-01-02T15:04:05.000000Z"))
	}
	for name, text := range map[string]string{
		"audit-1.log": line("ci job", "a1", 50) + line("renewed", "b1", 50) + line("gone", "c1", 50) + line("system:node:w1", "d1", 50),
		"audit.log":   line("gone", "c1", 30) + line("ci job", "a1", 1) + line("renewed", "b2", 1) + line("system:node:w1", "d1", 1),
	} {
		testenv.WriteFile(t, filepath.Join(dir, name), text, 0o600)
	}
	out := testenv.Output(t, exec.Command("sh", "-c", "frame() { :; }; frame_end() { :; }\n"+auditScript, "sh", dir, dir+"/audit.log"))
	uses := map[string]certUse{}
	addUses(uses, string(out))
	got := oldUsers(uses, now.Add(-40*time.Hour), true, now)
	if len(got) != 1 || !strings.Contains(got[0], "ci job, last seen from 192.0.2.7") {
		t.Errorf("%q, from:\n%s", got, out)
	}
}
