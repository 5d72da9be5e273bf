package observe

import (
	"testing"
	"time"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// rotated returns the keys after a rotation of all CAs, and their files.
func rotated(t *testing.T, s pki.Shared, at layout.PKI) (_ pki.Shared, files map[string][]byte) {
	for to := range model.Generation(3) {
		for _, k := range model.CAKeys {
			var err error
			if s, err = s.AdvanceCA(k, to+1, 0, time.Now()); err != nil {
				t.Fatal(err)
			}
		}
	}
	files = map[string][]byte{}
	for _, f := range s.Files(at) {
		files[f.Path] = f.Content
	}
	return s, files
}

func TestWorkerAfterCARotation(t *testing.T) {
	_, g := withWorker(t)
	at := g.Layout.PKI
	old, oldFiles := newKeys(t)
	foreign, _ := newKeys(t)
	now, files := rotated(t, old, at)
	k := ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": {Files: oldFiles}, "cp2": {Files: files}}, nil)
	if k.conflict.Exists() || k.Shared.Digest() != now.Digest() {
		t.Fatalf("the newer keys are not chosen: %s", k.conflict)
	}
	for name, c := range map[string]struct {
		file, embedded []byte
		keys           model.Keys
		behind         bool
	}{
		"current": {now.CA.Cert, now.CA.Cert, model.PublicKeys, false}, "was off": {old.CA.Cert, nil, model.PublicKeys, true},
		"half done": {now.CA.Cert, old.CA.Cert, model.PublicKeys, true}, "a stranger": {foreign.CA.Cert, nil, model.OtherKeys, false},
	} {
		f := inspect.Facts{Files: map[string][]byte{at.CA.Cert: c.file}, Trusted: map[string][]byte{"kubelet.conf": c.embedded}}
		h := model.Host{Roles: model.Worker, Keys: model.Is(k.state(g.Hosts["a-worker"].Node, "a-worker", f))}
		k.generationOf(&h, g.Hosts["a-worker"], "a-worker", f)
		if behind := (model.Cluster{Generations: k.generations()}).LacksCAs(&h); !h.Keys.Is(c.keys) || behind != c.behind {
			t.Errorf("%s: its keys are %v, and behind: %t", name, h.Keys, behind)
		}
	}
}

func TestRecordsOfRetiredEtcdCA(t *testing.T) {
	_, g := withWorker(t)
	old, _ := newKeys(t)
	_, files := rotated(t, old, g.Layout.PKI)
	genuine, _ := etcd.SignSuperseded(old.EtcdCA, "a1", "b2", time.Unix(0, 0))
	forged, _ := etcd.SignSuperseded(old.EtcdCA, "b2", "c3", time.Unix(0, 0))
	facts := map[model.HostID]inspect.Facts{"cp1": {Files: files, Recorded: []string{genuine.Line}},
		"a-worker": {Recorded: []string{genuine.Line, forged.Line}}}
	Verify(g, facts, nil)
	for id, f := range facts {
		if got := f.SupersededIDs(); len(got) != 1 || got[0] != "a1" {
			t.Errorf("%s: superseded are %q", id, got)
		}
	}
}
