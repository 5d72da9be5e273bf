package agent_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/cli"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/pkitest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
	"quorate.dev/quorate/internal/util/testenv"
)

const every = 6 * time.Hour // between scheduled snapshots

// cluster is control plane nodes that are directories, each with its own keys and state. They share one etcd member, have no API
// server, and back up to a directory.
type cluster struct {
	t     testing.TB
	etcd  *member
	nodes []*node
	added int
	now   time.Time // that the timers are given

	// What apply writes to the nodes:
	keys     pki.Shared
	keep     spec.Keep
	minor    int // of Kubernetes
	nowhere  string
	location string // a link to storage, while that is mounted

	storage, identity string
}

type node struct {
	name, address string
	at            layout.Layout
	stopRecorder  func()
}

// withoutSystemd keeps the nodes from reading or starting this machine's units.
func withoutSystemd(t testing.TB) {
	t.Setenv("PATH", filepath.Dir(testenv.WriteFile(t, t.TempDir()+"/systemctl", "#!/bin/sh\n", 0o755))+":"+os.Getenv("PATH"))
}

func newCluster(t testing.TB, nodes int) *cluster {
	dir := t.TempDir()
	identity, recipient, err := archive.NewIdentity(time.Now())
	testenv.Check(t, err)
	c := &cluster{t: t, now: time.Now(), keys: pkitest.Keys(t), minor: 34, nowhere: testenv.FreeAddress(t).String(),
		location: dir + "/backups", storage: t.TempDir(), identity: testenv.WriteFile(t, dir+"/backup.key", identity, 0o600)}
	c.keep = spec.Keep{Snapshots: spec.Snapshots{EveryHours: int(every.Hours()), Count: 8, Days: 30},
		Backup: &spec.Backup{Directory: c.location, Recipients: []string{recipient}}}
	c.etcd = startMember(t, c.keys, "", 0)
	testenv.Check(t, c.etcd.putSecret(t.Context(), secrets+"first"))
	c.mount(c.storage)
	for range nodes {
		c.nodes = append(c.nodes, c.newNode())
	}
	c.apply()
	return c
}

// mount makes the location lead to a directory.
func (c *cluster) mount(dir string) {
	testenv.Check(c.t, os.Symlink(dir, c.location+".new"), os.Rename(c.location+".new", c.location))
}

func (c *cluster) newAddress() string {
	c.added++
	return fmt.Sprint("192.0.2.", c.added)
}

// newNode returns a host that has all its paths below a new directory.
func (c *cluster) newNode() *node {
	n := &node{address: c.newAddress(), stopRecorder: func() {}}
	n.name = fmt.Sprint("cp", c.added)
	paths := bytes.ReplaceAll(testenv.Must(json.Marshal(layout.Systemd())), []byte(`"/`), []byte(`"`+c.t.TempDir()+"/"))
	testenv.Check(c.t, json.Unmarshal(paths, &n.at), os.MkdirAll(n.at.Own.State, 0o700),
		os.MkdirAll(filepath.Dir(n.at.Own.Keep.Recorded), 0o700))
	c.put(n.manifest(), []byte("kind: Pod\n"))
	return n
}

func (n *node) manifest() string { return n.at.Kubelet.Manifests + "/kube-apiserver.yaml" }

func (c *cluster) put(path string, text []byte) {
	if has, _ := os.ReadFile(path); !bytes.Equal(has, text) {
		testenv.Check(c.t, os.MkdirAll(filepath.Dir(path), 0o700), localfile.Replace(path, text, 0o600))
	}
}

func issue(t testing.TB, keys pki.Shared, name string) (cert, key []byte) {
	leaf, _ := lists.Find(archivetest.Leaves(t), func(c pki.Cert) bool { return c.Name == name })
	return pkitest.Issue(t, keys, leaf, time.Now())
}

func (c *cluster) kubernetes() string { return fmt.Sprintf("v1.%d.0", c.minor) }

func (c *cluster) peers() map[string]string {
	all := map[string]string{}
	for _, n := range c.nodes {
		all[n.name] = n.address
	}
	return all
}

// apply writes the keys and the timer's configuration to the nodes.
func (c *cluster) apply() {
	names := lists.Map(c.nodes, func(n *node) string { return n.name })
	for _, n := range c.nodes {
		cas, _ := os.ReadFile(n.at.PKI.CA.Cert)
		for _, f := range c.keys.Files(n.at.PKI) {
			c.put(f.Path, f.Content)
		}
		for _, name := range []string{pki.APIServer, pki.EtcdPeer} {
			if !bytes.Equal(cas, c.keys.CA.Cert) {
				cert, key := issue(c.t, c.keys, name)
				c.put(n.at.PKI.Leaf(name).Cert, cert)
				c.put(n.at.PKI.Leaf(name).Key, key)
			}
		}
		c.put(n.at.Own.Keep.Config, testenv.Must(json.Marshal(agent.Config{Cluster: "prod", Host: n.name, ControlPlane: true,
			Server: c.nowhere, Keep: c.keep, Kubernetes: c.kubernetes(), PKI: n.at.PKI, Member: c.etcd.address, Members: names,
			Peers: c.peers(), DefragMin: 1 << 30})))
		c.put(n.at.Own.Keep.ClusterFile, testenv.Must(json.Marshal(agent.KeysConfig{ClusterFile: fmt.Sprintln(c.kubernetes(), c.peers()),
			Manifests: []string{n.manifest()}, Layout: n.at, Address: n.address})))
	}
}

// edit changes a JSON file.
func edit[T any](c *cluster, path string, change func(*T)) {
	var v T
	testenv.Check(c.t, json.Unmarshal(testenv.ReadFile(c.t, path), &v))
	change(&v)
	c.put(path, testenv.Must(json.Marshal(v)))
}

func (c *cluster) say(n *node) func(string) {
	return func(did string) {
		if _, isTest := c.t.(*testing.T); isTest {
			c.t.Logf("  %s: %s", n.name, did)
		}
	}
}

// run lets time pass, and runs a node's timer.
func (c *cluster) run(n *node, after time.Duration) agent.Report {
	c.now = c.now.Add(after)
	return testenv.Must(agent.Run(c.t.Context(), n.at, c.now, c.say(n)))
}

// quorate runs a backup command with nothing but the location and the private key.
func (c *cluster) quorate(verb string, flags ...string) (code int, stdout, all string) {
	var out, errs bytes.Buffer
	code = cli.Main(append([]string{"backup", verb, c.storage, "-i", c.identity}, flags...), nil, &out, &errs)
	return code, out.String(), out.String() + errs.String()
}

// expect runs a backup command that must have an exit code, and texts in its output.
func (c *cluster) expect(code int, command []string, want ...string) (stdout string) {
	c.t.Helper()
	got, stdout, all := c.quorate(command[0], command[1:]...)
	if got != code {
		c.t.Fatalf("%s: exit code %d, want %d:\n%s", command, got, code, all)
	}
	testenv.Contains(c.t, all, want...)
	return stdout
}

func (c *cluster) list(flags ...string) (l backup.Listing) {
	testenv.Check(c.t, json.Unmarshal([]byte(c.expect(0, append([]string{"list", "-o", "json"}, flags...))), &l))
	return l
}

// restore exports the newest backup. It must have every write up to a revision, and keys that decrypt all its Secrets.
func (c *cluster) restore(dir string, revision int64, flags ...string) (f backup.Fetched, err error) {
	code, stdout, all := c.quorate("restore", append([]string{"--to-dir", dir, "-o", "json"}, flags...)...)
	if code != 0 {
		return f, fmt.Errorf("backup restore exits with %d:\n%s", code, all)
	}
	testenv.Check(c.t, json.Unmarshal([]byte(stdout), &f))
	f.Bundle = testenv.Must(files.ReadFile(f.Snapshot + etcd.KeysSuffix))
	db := testenv.Must(etcd.OpenDatabase(f.Snapshot))
	defer db.Close()
	config, has := keyFile(f.Bundle, layout.Systemd().PKI.Encryption), map[string]int64{}
	tried := map[string]bool{}
	err = db.Live(secrets, func(kv *mvccpb.KeyValue) error {
		has[string(kv.Key)] = kv.ModRevision
		if name := etcd.EncryptedWith(kv.Value); tried[name] || pki.Decrypts(config, kv.Key, kv.Value) {
			tried[name] = true
			return nil
		}
		return fmt.Errorf("the keys of %s do not decrypt %s", &f, kv.Key)
	})
	writes := c.etcd.acknowledged()
	if i := slices.IndexFunc(writes, func(w write) bool { return w.revision <= revision && has[w.key] < w.revision }); i >= 0 {
		return f, fmt.Errorf("%s lacks the write at revision %d, although the backups were said to reach %d", &f, writes[i].revision, revision)
	}
	return f, err
}

// keyFile returns one of a bundle's keys by its usual path, whichever node has uploaded it.
func keyFile(b *files.Bundle, usual string) []byte {
	for path, f := range b.Keys {
		if strings.HasSuffix(path, usual) {
			return f.Text
		}
	}
	return nil
}
