package agent_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestWhatCountsAsABackup gives each case a node with one good backup, and the report of that.
func TestWhatCountsAsABackup(t *testing.T) {
	withoutSystemd(t)
	for name, test := range map[string]func(*testing.T, *cluster, *node, agent.Report){
		"keys that do not decrypt":             keysDoNotDecrypt,
		"damaged snapshot":                     damagedSnapshot(every),
		"damaged snapshot of backup now":       damagedSnapshot(time.Minute),
		"missing manifest":                     missingManifest,
		"missing manifest, and the wrong keys": missingManifestAndWrongKeys,
		"queued with too low a revision":       queuedByEarlierRelease,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			r := c.run(c.nodes[0], 0)
			if len(r.BackupFailures()) > 0 || r.Backup.Snapshot.IsZero() || r.Backup.Keys.IsZero() {
				t.Fatalf("no first backup: %+v", r)
			}
			test(t, c, c.nodes[0], r)
		})
	}
}

// writeWithUnknownKey writes a Secret with a key that no node has.
func (c *cluster) writeWithUnknownKey() {
	c.etcd.useKeys(testenv.Must(testenv.Must(c.keys.Rotate(model.EncryptionKey)).Rotate(model.EncryptionKey)))
	testenv.Check(c.t, c.etcd.putSecret(c.t.Context(), secrets+"unreadable"))
}

func (c *cluster) backUp(n *node, after time.Duration) agent.Attempt {
	c.now = c.now.Add(after)
	return testenv.Must(agent.BackUp(c.t.Context(), n.at, func() time.Time { return c.now }, c.say(n)))
}

// fails expects a report with a failure, whose newest backup is still the good one.
func fails(t *testing.T, r, good agent.Report, want ...string) {
	t.Helper()
	testenv.Contains(t, fmt.Sprint(r.BackupFailures()), want...)
	if !r.Backup.Snapshot.Equal(good.Backup.Snapshot) {
		t.Errorf("the snapshot of %s counts as a backup", r.Backup.Snapshot)
	}
}

func keysDoNotDecrypt(t *testing.T, c *cluster, n *node, good agent.Report) {
	first := c.list().Clusters[0].Snapshots[0]
	c.writeWithUnknownKey()
	fails(t, c.run(n, every), good, "a restore would refuse it", secrets+"unreadable")
	fails(t, c.run(n, time.Minute), good, "a restore would refuse it")
	if a := c.backUp(n, time.Minute); a.Snapshot != "" || len(a.Problems) == 0 {
		t.Errorf("backup now: %+v", a)
	}
	listed, dir := c.list().Clusters[0], t.TempDir()
	if len(listed.Snapshots) != 3 {
		t.Fatalf("want each snapshot uploaded once: %+v", listed.Snapshots)
	}
	c.expect(1, []string{"verify"}, "cannot decrypt it", listed.Snapshots[2].Name)
	c.expect(3, []string{"restore", "--to-dir", dir}, "cannot decrypt it", fmt.Sprint("The newest good backup is revision ", first.Revision),
		"--skip-invalid", "--keys-archive "+listed.Keys.Name)
	if f, err := c.restore(dir, first.Revision, "--skip-invalid"); err != nil || f.Base != first.Name {
		t.Errorf("--skip-invalid restores %s: %v", &f, err)
	}
	c.expect(0, []string{"restore", "--to-dir", dir, "--keys-archive", listed.Keys.Name}, listed.Snapshots[2].Name, "warning: revision",
		"cannot decrypt it")
	c.expect(1, []string{"verify", "--keys-archive", listed.Keys.Name}, "cannot decrypt it")
}

// queue takes a snapshot while the location is down, and returns its path.
func (c *cluster) queue(n *node, after time.Duration) string {
	testenv.Check(c.t, c.etcd.putSecret(c.t.Context(), secrets+"queued"))
	c.mount(c.storage + "/absent")
	defer c.mount(c.storage)
	c.backUp(n, after)
	return c.run(n, time.Second).Snapshot.Path
}

func damagedSnapshot(after time.Duration) func(*testing.T, *cluster, *node, agent.Report) {
	return func(t *testing.T, c *cluster, n *node, good agent.Report) {
		path := c.queue(n, after)
		data := testenv.ReadFile(t, path)
		data[len(data)/2]++
		testenv.WriteFile(t, path, data, 0o600)
		fails(t, c.run(n, time.Minute), good, path, "deleting it")
		if listed := c.list().Clusters[0].Snapshots; len(listed) != 1 {
			t.Errorf("the damaged snapshot was uploaded: %+v", listed)
		}
		if r := c.run(n, time.Minute); len(r.BackupFailures()) > 0 || !r.Backup.Snapshot.After(good.Backup.Snapshot) {
			t.Errorf("the next run has not taken another: %+v", r)
		}
		if _, err := c.restore(t.TempDir(), c.etcd.revisionAt(time.Now())); err != nil {
			t.Error(err)
		}
	}
}

func missingManifest(t *testing.T, c *cluster, n *node, good agent.Report) {
	aside := t.TempDir() + "/aside"
	testenv.Check(t, os.Rename(n.manifest(), aside))
	r := c.run(n, every)
	testenv.Contains(t, fmt.Sprint(r.BackupFailures()), n.manifest()+" is missing")
	if a := c.backUp(n, time.Minute); a.Keys != "" || !r.Backup.Keys.Equal(good.Backup.Keys) {
		t.Errorf("the keys count as uploaded: %+v, %+v", r, a)
	}
	f, err := c.restore(t.TempDir(), c.etcd.revisionAt(time.Now()))
	testenv.Check(t, err)
	if _, has := f.Bundle.With(n.manifest()); !has {
		t.Errorf("%s lacks the manifest", f.Keys)
	}
	testenv.Check(t, os.Rename(aside, n.manifest()))
	if r := c.run(n, time.Minute); len(r.BackupFailures()) > 0 || !r.Backup.Keys.After(good.Backup.Keys) {
		t.Errorf("with the manifest: %+v", r)
	}
}

// A snapshot is compared with the host's keys even if those could not be uploaded.
func missingManifestAndWrongKeys(t *testing.T, c *cluster, n *node, good agent.Report) {
	testenv.Check(t, os.Remove(n.manifest()))
	c.writeWithUnknownKey()
	fails(t, c.run(n, every), good, "is missing", "a restore would refuse it")
}

// Earlier releases took a snapshot's revision from a request before it.
func queuedByEarlierRelease(t *testing.T, c *cluster, n *node, _ agent.Report) {
	want := testenv.Must(etcd.CheckSnapshotFile(c.queue(n, every))).Revision
	edit(c, n.at.Own.Keep.Uploads, func(uploads *map[string]any) {
		queued := (*uploads)["snapshots"].([]any)[1].(map[string]any)
		queued["mark"].(map[string]any)["revision"], queued["manifest"].(map[string]any)["revision"] = want-1, want-1
	})
	r := c.run(n, time.Minute)
	if listed := c.list().Clusters[0].Snapshots; len(r.BackupFailures()) > 0 || len(listed) != 2 || listed[1].Revision != want {
		t.Errorf("want a second snapshot at revision %d: %+v, %q", want, listed, r.Problems)
	}
}
