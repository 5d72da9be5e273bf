package observe

import (
	"maps"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestGenerationsAreOneCluster(t *testing.T) {
	_, g := withWorker(t)
	at := g.Layout
	shared, first := newKeys(t)
	other, foreign := newKeys(t)
	with := func(files map[string][]byte, path, text string) map[string][]byte {
		files = maps.Clone(files)
		files[path] = []byte(text)
		return files
	}
	id, otherID := strings.Repeat("a", 64), strings.Repeat("b", 64)
	later := with(first, at.PKI.Encryption, "# quorate generation 3\n"+string(shared.Encryption))
	for name, c := range map[string]struct {
		a, b         map[string][]byte
		id, conflict string
		generation   model.Generation
	}{
		"no id yet":         {a: first, b: first, id: shared.ClusterID()},
		"a damaged id":      {a: with(first, at.Own.ID, "aa"), b: first, id: shared.ClusterID()},
		"one has the id":    {a: with(first, at.Own.ID, id), b: later, id: id, generation: 3},
		"two generations":   {a: with(first, at.Own.ID, id), b: with(later, at.Own.ID, id), id: id, generation: 3},
		"two ids":           {a: with(first, at.Own.ID, id), b: with(later, at.Own.ID, otherID), conflict: "different clusters"},
		"two clusters":      {a: first, b: foreign, conflict: "different clusters"},
		"edited by hand":    {a: first, b: with(first, at.PKI.Encryption, string(other.Encryption)), conflict: "no quorate key rotation"},
		"another authority": {a: with(later, at.Own.ID, id), b: with(foreign, at.Own.ID, id), conflict: "different clusters"},
	} {
		for range 2 {
			c.a, c.b = c.b, c.a
			k := ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": {Files: c.a}, "cp2": {Files: c.b}}, nil)
			if (k.conflict.What == "") != (c.conflict == "") || !strings.Contains(k.conflict.Error(), c.conflict) {
				t.Errorf("%s: the conflict is %q", name, k.conflict)
			}
			if c.conflict == "" && (k.Shared.ClusterID() != c.id || k.generations()[model.EncryptionKey] != c.generation) {
				t.Errorf("%s: id %s, generations %v", name, k.Shared.ClusterID(), k.generations())
			}
		}
	}
}

func TestHalfWrittenKeyIsWrittenAgain(t *testing.T) {
	_, g := withWorker(t)
	_, files := newKeys(t)
	other, _ := newKeys(t)
	files[g.Layout.PKI.SAKey] = append([]byte("# quorate generation 3\n"), other.ServiceAccount.Private...)
	k := ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": {Files: files}}, nil)
	var h model.Host
	k.generationOf(&h, g.Hosts["cp1"], "cp1", inspect.Facts{Files: files})
	if key := model.ServiceAccountKey; h.Keyring.Generations[key] != 2 || k.generations()[key] != 3 || !h.Keyring.LacksID {
		t.Errorf("the host has %+v, the cluster %v", h.Keyring, k.generations())
	}
}

func TestNodeWithoutAnEncryptionKey(t *testing.T) {
	_, g := withWorker(t)
	g.Layout.PKI.EncryptionOptional = true
	at := g.Layout.PKI
	_, own := newKeys(t)
	plain, first := maps.Clone(own), maps.Clone(own)
	delete(plain, at.Encryption)
	first[at.Encryption] = append([]byte("# quorate generation 1\n"), own[at.Encryption]...)
	for name, c := range map[string]struct {
		other map[string][]byte
		want  model.Keys
	}{"none has one": {plain, model.SharedKeys}, "another has the first": {first, model.SharedKeys}, "it was lost": {own, model.PartialKeys}} {
		facts := map[model.HostID]inspect.Facts{"cp1": {Files: plain}, "cp2": {Files: c.other}}
		k := ReadKeys(g, facts, nil)
		if got := k.state(g.Hosts["cp1"].Node, "cp1", facts["cp1"]); got != c.want || k.conflict.Exists() {
			t.Errorf("%s: %s keys, conflict %q", name, got, k.conflict)
		}
	}
	for flag, lacks := range map[string]bool{"--v=2": true, "--encryption-provider-config=" + at.Encryption: false} {
		f := inspect.Facts{Files: first, Services: map[model.Component]service.State{model.APIServer: {Up: true, Argv: []string{"k", flag}}}}
		var h model.Host
		ReadKeys(g, map[model.HostID]inspect.Facts{"cp1": f}, nil).generationOf(&h, g.Hosts["cp1"], "cp1", f)
		if h.Components[model.APIServer].HasOlderKeys() != lacks {
			t.Errorf("with %s, the API server is %v", flag, h.Components[model.APIServer].Running)
		}
	}
}
