package etcd_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

// The timer catches up with a location that was down. After a restore it takes a new snapshot at once, although the restored
// data holds the lock of another host.
func TestTimerBacksUpAcrossAnOutageAndARestore(t *testing.T) {
	c, location := newTestCluster(t, 1), filepath.Join(t.TempDir(), "mounted")
	node := c.nodes[0]
	m := c.start(node, etcd.New, node)
	eventually(t, "etcd serves", m.client().Health)
	at, _ := timerHost(t, c, m.client())
	at.Own.Keep.Uploads = at.Own.Run + "/uploads.json"
	now := time.Now()
	round := func(host string, uploaded int) agent.Report {
		t.Helper()
		backUpTo(t, at, host, filepath.Join(c.dir, node.Name), location)
		now = now.Add(time.Minute)
		r, err := agent.Run(t.Context(), at, now, func(did string) { t.Log(did) })
		if found, _ := filepath.Glob(location + "/snapshots/test/*" + archive.ManifestSuffix); err != nil || len(found) != uploaded {
			t.Fatalf("%v; the location has %q, want %d snapshots: %+v", err, found, uploaded, r)
		}
		return r
	}
	round("cp1", 0)
	now = now.Add(time.Hour)
	if r := round("cp1", 0); len(r.BackupFailures()) != 1 || !strings.Contains(r.Problems[0], location) || !r.Backup.Snapshot.IsZero() {
		t.Errorf("without the directory: %+v", r)
	}
	if err := os.Mkdir(location, 0o700); err != nil {
		t.Fatal(err)
	}
	round("cp1", 3) // with a new one for the new storage
	r := round("cp1", 3)
	if len(r.Problems) > 0 || !r.Backup.Snapshot.Equal(r.Snapshot.At) {
		t.Errorf("with the directory: %+v", r)
	}

	m.kill()
	data, peer := filepath.Join(c.dir, node.Name, "data"), lay.Etcd.PeerURL(node.Address)
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	testenv.Run(t, exec.Command(artifacttest.Binary(t, artifacttest.Versions(t), "etcdutl"), "snapshot", "restore", r.Snapshot.Path,
		"--data-dir", data, "--name", node.Name, "--initial-cluster", node.Name+"="+peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster-token", "restored", "--bump-revision", "1000000000", "--mark-compacted"))
	eventually(t, "the restored etcd serves", c.start(node, etcd.New, node).client().Health)
	round("cp9", 4)
	round("cp9", 4)
}

// backUpTo adds a host name and a backup directory to the configuration that timerHost has written.
func backUpTo(t *testing.T, at layout.Layout, host, home, location string) {
	var config agent.Config
	text, err := os.ReadFile(at.Own.Keep.Config)
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	identity, errKey := age.GenerateX25519Identity()
	if err != nil || errKey != nil {
		t.Fatal(err, errKey)
	}
	if config.Host, config.PKI.Dir = host, home+lay.PKI.Dir; config.Keep.Backup == nil {
		config.Keep.Backup = &spec.Backup{Directory: location, Recipients: []string{identity.Recipient().String()}}
	}
	text, _ = json.Marshal(config)
	testenv.WriteFile(t, at.Own.Keep.Config, text, 0o600)
}
