package agent_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// actions are what can happen in a sequence. The timers run after each.
var actions = map[string]func(*sequence){
	"time passes":                    (*sequence).passTime,
	"rotate the encryption key":      func(s *sequence) { s.rotate(s.rotateEncryptionKey) },
	"rotate the service account key": func(s *sequence) { s.rotate(s.rotateServiceAccountKey) },
	"rotate the CAs":                 func(s *sequence) { s.rotate(s.rotateCAs) },
	"replace a node":                 (*sequence).replace,
	"a removed node comes back":      (*sequence).comeBack,
	"upgrade":                        func(s *sequence) { s.minor++; s.apply() },
	"change an address":              func(s *sequence) { s.anyNode().address = s.newAddress(); s.apply() },
	"restore":                        (*sequence).recover,
	"step a clock":                   (*sequence).stepClock,
	"backup now":                     (*sequence).backUpNow,
}

func (s *sequence) anyNode() *node { return s.nodes[s.rand.IntN(len(s.nodes))] }

// takeDown makes the location lead nowhere, or to an empty mount point.
func (s *sequence) takeDown() {
	dir := s.t.TempDir() + []string{"", "/absent"}[s.rand.IntN(2)]
	s.t.Log("the location leads to", dir)
	s.mount(dir)
	s.down = true
}

func (s *sequence) bringBack() {
	s.t.Log("the location is back")
	s.mount(s.storage)
	s.down = false
	s.tick()
}

func (s *sequence) passTime() {
	revision := s.etcd.revisionAt(time.Now())
	s.now = s.now.Add(every * time.Duration(1+s.rand.IntN(8)))
	if s.tick(); !s.down && s.claimed < revision {
		s.t.Fatalf("no scheduled backup: they reach revision %d, not %d", s.claimed, revision)
	}
}

// rotate takes up to four phases, so that a sequence may also end in the middle of a rotation.
func (s *sequence) rotate(phase func()) {
	for range 1 + s.rand.IntN(4) {
		if err := agent.UploadKeys(s.t.Context(), s.anyNode().at); (err != nil) != s.down {
			s.t.Fatalf("upload the keys: %v; the location is down: %t", err, s.down)
		} else if s.down {
			return // a rotation does not go on until the location has the keys
		}
		s.generation = generation(s.keys)
		phase()
		s.etcd.useKeys(s.keys)
		s.runTimer(s.anyNode(), time.Second)
	}
}

func (s *sequence) rotateServiceAccountKey() {
	s.keys = testenv.Must(s.keys.Rotate(model.ServiceAccountKey))
	s.apply()
}

func (s *sequence) rotateEncryptionKey() {
	if s.keys.Generations()[model.EncryptionKey].Phase() == model.UseNew {
		for _, kv := range testenv.Must(s.etcd.client.Etcd.Get(s.t.Context(), secrets, clientv3.WithPrefix())).Kvs {
			testenv.Check(s.t, s.etcd.putSecret(s.t.Context(), string(kv.Key)))
		}
	}
	s.keys = testenv.Must(s.keys.Rotate(model.EncryptionKey))
	s.apply()
}

func (s *sequence) rotateCAs() {
	for _, k := range model.CAKeys {
		s.keys = testenv.Must(s.keys.AdvanceCA(k, s.keys.Of(k).Generation()+1, 0, time.Now()))
	}
	s.apply()
}

// replace replaces a node that has died, so nothing has removed its timer and keys.
func (s *sequence) replace() {
	if s.down { // a new host cannot tell an empty mount point from new storage, unless /etc/fstab has it
		s.mount(s.t.TempDir() + "/absent")
	}
	i := s.rand.IntN(len(s.nodes))
	s.nodes[i].stopRecorder()
	s.removed = append(s.removed, s.nodes[i])
	s.nodes[i] = s.newNode()
	s.apply()
	s.startRecorder(s.nodes[i])
}

func (s *sequence) comeBack() {
	if len(s.removed) == 0 {
		s.replace()
		s.tick()
	}
	s.powerOn(s.removed[s.rand.IntN(len(s.removed))])
}

// powerOn runs the timer of a removed node. Its own member does not start, but it may still reach dedicated etcd hosts.
func (s *sequence) powerOn(n *node) {
	edit(s.cluster, n.at.Own.Keep.Config, func(c *agent.Config) {
		if c.Member, c.Apart = s.nowhere, nil; s.rand.IntN(2) == 0 {
			c.Member, c.Apart = "", []string{s.etcd.address}
		}
	})
	testenv.Must(agent.Run(s.t.Context(), n.at, s.now.Add(time.Duration(2+s.rand.IntN(1000))*every), s.say(n)))
}

// recover restores the cluster from the location, onto the same hosts or new ones.
func (s *sequence) recover() {
	f := s.lose()
	s.mount(s.storage)
	s.down = false
	usual := layout.Systemd().PKI
	s.keys = testenv.Must(pki.ReadKeyless(func(path string) ([]byte, error) { return keyFile(f.Bundle, path), nil }, usual))
	s.restores++
	kept := slices.DeleteFunc(s.etcd.acknowledged(), func(w write) bool { return w.revision > f.Revision })
	s.etcd = startMember(s.t, s.keys, f.Snapshot, s.restores*1e9)
	s.etcd.writes = kept
	clear(s.before)
	if s.rand.IntN(2) == 0 {
		s.removed = append(s.removed, s.nodes...)
		for i := range s.nodes {
			s.nodes[i] = s.newNode()
		}
	}
	testenv.Check(s.t, s.etcd.putSecret(s.t.Context(), secrets+"restored"))
	if s.start(); s.claimed <= f.Revision {
		s.t.Fatal("the restored cluster has no backup")
	}
}

// stepClock runs one node's timer with a clock that is up to 400 days off, and then sets it right.
func (s *sequence) stepClock() {
	step := []time.Duration{-400 * 24, -7, 7, 400 * 24}[s.rand.IntN(4)] * time.Hour
	n, right := s.anyNode(), s.now
	s.t.Logf("  %s by %s", n.name, step)
	before := s.manifests()
	s.runTimer(n, step)
	s.now, s.stepped = right, true
	for _, name := range s.manifests() {
		if !slices.Contains(before, name) {
			s.redate(n, name, step)
		}
	}
}

// manifests returns the names of the keys and snapshots in the location.
func (s *sequence) manifests() (names []string) {
	for _, kind := range []archive.Kind{archive.Keys, archive.Snapshot} {
		for _, path := range testenv.Must(filepath.Glob(s.storage + "/" + kind.Prefix() + "prod/*" + archive.ManifestSuffix)) {
			names = append(names, strings.TrimSuffix(strings.TrimPrefix(path, s.storage+"/"), archive.ManifestSuffix))
		}
	}
	return names
}

// redate replaces an archive with the one that a wrong clock would have produced. Archives are dated by this machine's clock, whatever
// time the timer is given.
func (s *sequence) redate(n *node, name string, step time.Duration) {
	dir, ctx := store.Dir(s.storage), s.t.Context()
	m := testenv.Must(archive.ReadManifest(ctx, dir, name)).Manifest
	var content bytes.Buffer
	identities := testenv.Must(archive.ParseIdentity(testenv.ReadFile(s.t, s.identity), nil)).Keys
	testenv.Check(s.t, m.Extract(ctx, dir, identities, &content), os.Remove(s.storage+"/"+name+archive.ManifestSuffix))
	ca, leaf := n.at.PKI.EtcdCA, n.at.PKI.Leaf(pki.EtcdPeer)
	if m.Time = m.Time.Add(step); m.Kind == archive.Keys {
		ca, leaf = n.at.PKI.CA, n.at.PKI.Leaf(pki.APIServer)
	}
	signer := archive.Signer{Cert: testenv.ReadFile(s.t, leaf.Cert), Key: testenv.ReadFile(s.t, leaf.Key), CA: testenv.ReadFile(s.t, ca.Cert)}
	testenv.Must(archive.Writer{Store: dir, Recipients: m.Recipients, Signer: signer}.Write(ctx, m, &content))
}

func (s *sequence) backUpNow() {
	n, revision := s.anyNode(), s.etcd.revisionAt(time.Now())
	s.now = s.now.Add(time.Second)
	s.before[s.now.Unix()] = revision
	a := testenv.Must(agent.BackUp(s.t.Context(), n.at, func() time.Time { return s.now }, s.say(n)))
	if made := a.Keys != "" && a.Snapshot != "" && a.Revision >= revision; made == s.down {
		s.t.Fatalf("backup now at revision %d: %+v; the location is down: %t", revision, a, s.down)
	}
	s.claimed = max(s.claimed, a.Revision)
}
