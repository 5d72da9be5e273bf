package observe

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestEachLostFile(t *testing.T) {
	_, g := withWorker(t)
	shared, whole := newKeys(t)
	at, want, now := g.Layout.PKI, g.Host("cp1"), time.Now()
	for _, c := range want.Certs {
		whole[c.Path], _ = pkitest.Issue(t, shared, c, now)
	}
	worker := inspect.Facts{Files: map[string][]byte{at.CA.Cert: shared.CA.Cert}}
	for path, text := range whole {
		for _, rest := range [][]byte{nil, []byte("\n"), text[:40]} {
			f := inspect.Facts{Files: maps.Clone(whole), Services: map[model.Component]service.State{model.APIServer: {Installed: true}}}
			if f.Files[path] = rest; rest == nil {
				delete(f.Files, path)
			}
			o := Observation{Goal: g, Facts: map[model.HostID]inspect.Facts{"cp1": f, "a-worker": worker}}
			k := ReadKeys(g, o.Facts, nil)
			if k.Shared != nil && slices.Contains(k.Shared.MissingKeys(), path) { // as with an external CA
				continue
			}
			found := o.LostFiles()
			repairable := path == at.SAPub || path == at.CA.Cert || !slices.Contains(pki.SharedPaths(at), path)
			switch {
			case len(found) != 1 || !strings.Contains(found[0].Problem, path) || (found[0].Fix == applyRestores) != repairable:
				t.Errorf("%d bytes of %s: %+v", len(rest), path, found)
			case k.ForQueries() == nil:
				t.Errorf("without %s, nothing is queried", path)
			case repairable && (k.Shared.Digest() != shared.Digest() || certs(want, k, f, now).Why() == ""):
				t.Errorf("%s is not repaired", path)
			case !repairable && (k.Shared != nil || !strings.Contains(k.explained(want, "cp1", f).Why(), path)):
				t.Errorf("%s does not block the plan", path)
			}
		}
	}
}

func TestLostCACertificate(t *testing.T) {
	_, g := withWorker(t)
	shared, files := newKeys(t)
	ca, other := g.Layout.PKI.CA.Cert, pkitest.Keys(t).CA.Cert
	worker := inspect.Facts{Files: map[string][]byte{ca: []byte("\n")}}
	facts := map[model.HostID]inspect.Facts{"cp1": {Files: files}, "a-worker": worker}
	if got := ReadKeys(g, facts, nil).state(g.Host("a-worker").Node, "a-worker", worker); got != model.NoKeys {
		t.Errorf("with an empty certificate, the worker's keys are %s", got)
	}
	delete(files, ca)
	for _, text := range [][]byte{other, slices.Concat(shared.CA.Cert, other)} {
		if worker.Files[ca] = text; ReadKeys(g, facts, nil).Shared != nil {
			t.Error("another CA on a worker is trusted")
		}
	}
}

func TestStartedWithReplacedFile(t *testing.T) {
	const config = "/etc/runtime.toml"
	want := &service.Service{Name: "containerd", Unit: "[Service]\n", Files: []service.File{{File: host.File{Path: config}}}}
	started := time.Now()
	for changed, restarts := range map[time.Duration]bool{-time.Second / 10: true, time.Minute: false} {
		f := inspect.Facts{Sums: map[string]string{config: "other"}, Services: map[model.Component]service.State{model.Containerd: {
			Up: true, PID: 7, Read: want.Stamp(), Started: started, FileTimes: map[string]time.Time{config: started.Add(changed)}}}}
		if got := componentState(want, model.Containerd, f).Running; got.Not(want.Stamp()) != restarts {
			t.Errorf("changed %s after its start: %v", changed, got)
		}
	}
}

func TestKubeletRestartsForLostCertificate(t *testing.T) {
	now := time.Now()
	cert, _, err := pki.UserClient(pkitest.Keys(t), "system:node:w1", nil, day, now)
	testenv.Check(t, err)
	want := &goal.Host{Origin: model.FoundPods}
	want.Methods[model.Kubelet] = goal.RenderUnit
	for i, c := range []struct {
		f        inspect.Facts
		later    time.Duration
		restarts bool
	}{{inspect.Facts{KubeletEmbedded: cert}, 0, false}, {inspect.Facts{KubeletEmbedded: cert}, 2 * day, true},
		{inspect.Facts{KubeletKeyLost: true}, 0, true}} {
		var h model.Host
		h.Components[model.Kubelet].Running = model.Is(service.AsFound)
		if restartsForCerts(&h, want, Keyring{}, c.f, now.Add(c.later)); h.Components[model.Kubelet].Running.Is(model.Older) != c.restarts {
			t.Errorf("%d: %v", i, h.Components[model.Kubelet].Running)
		}
	}
}
