package rotate

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// extendable calls test with a healthy cluster of each kind.
func extendable(t *testing.T, test func(t *testing.T, have, want model.Cluster)) {
	for _, kind := range []string{"systemd", "haproxy", "kubeadm", "adopted"} {
		t.Run(kind, func(t *testing.T) {
			have, want := simulated(t, kind)
			test(t, have, want)
		})
	}
	t.Run("units", func(t *testing.T) {
		have, want := steptest.Handmade(steptest.Made("cp1 cp2 cp3", "w1 w2"), steptest.Want("cp1 cp2 cp3", "w1 w2"))
		test(t, have, want)
	})
}

// extendKilled runs an extension one step at a time, and checks that a run which is killed in the middle of each can be finished. After
// the first step, apply is enough.
func extendKilled(t *testing.T, c, want model.Cluster, x certs.CAExtension, before func(plan.Stage, model.Cluster)) model.Cluster {
	t.Helper()
	rules := append(step.Rules(), x.Rule)
	for range 300 {
		p := plan.Make(c, want, rules)
		if len(p.Blocked) > 0 {
			t.Fatal(p.Text())
		}
		if len(p.Stages) == 0 {
			return c
		}
		before(p.Stages[0], c)
		s, half := p.Stages[0].Steps[0], c.Clone()
		s.Interim(&half)
		if resumed := plan.Make(steptest.Observed(half), want, rules); len(resumed.Blocked) > 0 && len(p.Deferred) == 0 {
			t.Fatalf("killed in %s:\n%s", s.About().Key(), resumed.Text())
		}
		if s.Effect(&c); s.About().ExtendsCA {
			rules = step.Rules()
		}
	}
	t.Fatal("it does not end")
	return c
}

func extended(t *testing.T, c, want model.Cluster) {
	t.Helper()
	if err := certs.CAsSettled(c, want); err != nil || !slices.Equal(c.Generations[model.KubernetesCA:], []model.Generation{3, 3, 3}) {
		t.Errorf("it ends at %v: %v", c.Generations, err)
	}
}

func TestExtensionOnPaper(t *testing.T) {
	extendable(t, func(t *testing.T, have, want model.Cluster) {
		extended(t, extendKilled(t, have, want, certs.CAExtension{CAs: model.CAKeys}, func(st plan.Stage, _ model.Cluster) {
			if st.Risk == plan.Outage {
				t.Fatalf("%s: %s", st.Steps[0].About().Key(), st.Reasons)
			}
		}), want)
	})
}

func TestHostsMissAnExtension(t *testing.T) {
	extendable(t, func(t *testing.T, have, want model.Cluster) {
		for _, off := range []model.HostID{"w2", "cp1"} {
			p := plan.Make(steptest.Observed(have, off), want, append(step.Rules(), certs.CAExtension{CAs: model.CAKeys}.Rule))
			if len(p.Blocked) > 0 {
				t.Fatal(p.Text())
			}
			extended(t, plan.Make(steptest.Back(have, p.Last(), off), want, step.Rules()).Last(), want)
		}
	})
}

// TestExtensionOfExpiredCAs begins with a cluster whose connections still work, and with one whose connections have broken. A member that
// restarts can reach only the others that have restarted, so none may be waited for while another still has the expired CA.
func TestExtensionOfExpiredCAs(t *testing.T) {
	extendable(t, func(t *testing.T, healthy, want model.Cluster) {
		for _, connected := range []bool{true, false} {
			have := healthy.Clone()
			have.ExpiredCA = model.ExpiredCA{Essential: true, Why: "it has expired"}
			for _, id := range have.IDs() {
				have.Edit(id, func(h *model.Host) {
					h.Etcd.Member, h.Certs = model.Unknown[model.Member]("expired"), model.Invalid(h.Certs.Or(model.Installed{}).Digest)
					h.Node = model.NodeState{Registered: model.Unknown[bool]("expired")}
					if !connected {
						h.Etcd.Healthy, h.Ready = model.Is(false), model.Is(false)
					}
				})
			}
			if p := plan.Make(have, want, step.Rules()); len(p.Stages) > 0 || len(p.Blocked) == 0 {
				t.Fatalf("apply is not blocked:\n%s", p.Text())
			}
			extended(t, extendKilled(t, have, want, certs.CAExtension{CAs: model.CAKeys, EtcdExpired: true}, func(st plan.Stage, c model.Cluster) {
				first := st.Steps[0].About()
				if c.ExpiredCA.Essential && (!first.ExtendsCA || len(st.Steps) > 1) {
					t.Fatalf("%s runs before the extension", first.Key())
				}
				for _, id := range c.Critical() {
					if h := c.Hosts[id]; strings.HasPrefix(first.Kind, "run-") && h.Runs(model.Etcd) && !c.HasRead(&h, model.EtcdCA) {
						t.Fatalf("%s runs while etcd on %s has the expired CA", first.Key(), id)
					}
				}
			}), want)
		}
	})
}

func TestCopiesOfACAAreFound(t *testing.T) {
	keys := pkitest.Keys(t)
	dir := t.TempDir()
	embedded := func(prefix string) []byte {
		return []byte(base64.StdEncoding.EncodeToString(append([]byte(prefix), keys.CA.Cert...)))
	}
	for name, text := range map[string][]byte{"updated": keys.CA.Cert, "used": keys.CA.Cert, "another": keys.EtcdCA.Cert,
		"a": embedded(""), "b": embedded("\n"), "c": embedded("\n\n")} {
		testenv.WriteFile(t, filepath.Join(dir, name), text, 0o600)
	}
	if err := os.Symlink("updated", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	script := strings.Replace(copiesScript, usualPlaces, dir, 1)
	out, err := exec.Command("sh", "-c", "frame() { :; }; frame_end() { :; }\n"+script, "sh", needles(keys.CA), dir+"/updated",
		dir+"/used "+dir+"/link "+dir+"/another", dir).Output()
	if got := strings.ReplaceAll(string(out), dir+"/", ""); err != nil || got != "other a\nother b\nother c\nused used\n" {
		t.Errorf("%v:\n%s", err, got)
	}
}

func TestWhichCAsAreExtended(t *testing.T) {
	cluster, now := observetest.Three(t), time.Now()
	made := func(ago int) pki.Shared {
		s, err := pki.NewShared(pki.Options{Now: func() time.Time { return now.AddDate(0, 0, -ago) }})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	fresh, old, expired := made(0), made(3600), made(3700)
	etcd, k8s := []model.Key{model.EtcdCA}, []model.Key{model.KubernetesCA}
	for name, c := range map[string]struct {
		change      func(*pki.Shared, *layout.PKI)
		named, want []model.Key
		says        string
	}{
		"all":      {want: model.CAKeys},
		"one":      {named: etcd, want: etcd},
		"repeated": {change: func(s *pki.Shared, _ *layout.PKI) { *s = fresh }, says: "needs no extension"},
		"another has expired": {change: func(s *pki.Shared, _ *layout.PKI) { s.EtcdCA = expired.EtcdCA }, named: k8s,
			want: model.CAKeys[:2]},
		"one file for two": {change: func(s *pki.Shared, at *layout.PKI) { s.EtcdCA, at.EtcdCA = s.CA, at.CA }, named: etcd,
			want: model.CAKeys[:2]},
		"unmanaged etcd": {change: func(s *pki.Shared, _ *layout.PKI) { s.EtcdCA.Key = nil },
			want: []model.Key{model.KubernetesCA, model.FrontProxyCA}, says: "the etcd CA cannot be extended"},
		"key elsewhere": {change: func(_ *pki.Shared, at *layout.PKI) { at.KeyElsewhere = true }, named: k8s, says: "nothing was changed"},
		"signs tokens":  {change: func(_ *pki.Shared, at *layout.PKI) { at.SAKey = at.CA.Key }, named: k8s, says: "nothing was changed"},
	} {
		g := cluster.Goal(t)
		keys := old
		if c.change != nil {
			c.change(&keys, &g.Layout.PKI)
		}
		x, notes, err := extension(&observe.Observation{Goal: g, Shared: &keys}, c.named, now)
		if err != nil {
			notes = append(notes, err.Error())
		}
		if says(t, name, strings.Join(notes, "; "), c.says); !slices.Equal(x.CAs, c.want) || x.EtcdExpired != (name == "another has expired") {
			t.Errorf("%s: %+v", name, x)
		}
	}
}
