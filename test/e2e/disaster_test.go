//go:build lab

package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/client/s3/s3test"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// withSpares returns a cluster of n control plane nodes and a worker, with n more blank hosts.
func withSpares(n int) *fixture {
	names := []string{"w1"}
	for i := range n {
		names = append(names, fmt.Sprint("cp", i+1))
	}
	return hosts(2*n, 1).created(names...)
}

// testBackupDisaster powers off all control plane nodes for good, and restores the cluster from the bucket onto new hosts. As a
// benchmark, it has 200 MB of data and one uninterrupted restore.
func testBackupDisaster(t *testing.T, c *cluster) {
	b, api, lost, fresh := c.startBucket(t), c.throughWorker(t), c.controlPlanes(), slices.Clone(c.spares)
	c.on(t, "w1", `/opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	c.sleeps(t, "in-snapshot")
	if c.timed {
		api.fill(t, 200e6)
	}
	c.backUpWithHistory(t, b)
	c.apply(t).want(t, 0)
	base := b.hasBackup(t)

	stopWriter := api.writeSteadily(t)
	c.sleeps(t, "in-history")
	c.kubectl(t, "w1", "create", "secret", "generic", "hidden", "--from-literal=a=b")
	containers := []string{c.containerOf(t, "w1", "in-snapshot"), c.containerOf(t, "w1", "in-history")}
	b.awaitChangesUntil(t, time.Now())
	run(t, c.dir, "status", "-f", c.File).want(t, 0)
	t.Log("the recorder's memory:", c.on(t, "cp1", `grep -E 'VmHWM|RssAnon' /proc/$(systemctl show --value -p MainPID quorate-history)/status`))
	time.Sleep(10 * time.Second) // into the next segment
	for _, h := range lost {
		c.power(t, h, false)
	}
	lastWrite := stopWriter()
	t.Logf("the bucket has %q", lists.Map(b.archives(t, archive.Segment), func(m archive.Manifest) string { return m.Name }))

	c.fileFromBackup(t, b)
	c.only(t, append(slices.Clone(fresh), "w1")...)
	if c.timed {
		c.timeRestore(t, b, fresh)
	} else {
		t.Run("refusals", func(t *testing.T) { c.refusesBadBackups(t, b, fresh) })
		c.restoreKilledOnce(t, b)
	}
	c.nothingToDo(t)
	c.oneEtcd(t, fresh...)
	c.nodesReady(t, "w1", append(slices.Clone(fresh), "w1")...)
	if got := c.kubectl(t, "w1", "get", "secret", "hidden", "-o", "jsonpath={.data.a}"); got != "Yg==" {
		t.Errorf("the Secret holds %q", got)
	}
	survived, err := time.Parse(time.RFC3339Nano, c.kubectl(t, "w1", "get", "configmap", "writer", "-o", "jsonpath={.data.at}"))
	if err != nil {
		t.Fatal(err)
	}
	c.measured(t, "lost writes", lastWrite.Sub(survived), 45*time.Second)
	t.Run("backups", func(t *testing.T) { c.backupsGoOn(t, b, base) })
	c.create(t, "w1", fmt.Sprintf(sleeper, "afterwards", testImage)) // once it runs, the kubelet has acted on the restored data
	c.kubectl(t, "w1", "wait", "--for=condition=Ready", "pod/afterwards")
	for i, pod := range []string{"in-snapshot", "in-history"} {
		c.on(t, "w1", `/opt/quorate/bin/ctr -n k8s.io tasks ls | grep "$1.*RUNNING"`, containers[i])
		if now := c.containerOf(t, "w1", pod); now != containers[i] {
			t.Errorf("the pod %s was restarted: its container was %s, and is %s", pod, containers[i], now)
		}
	}
}

func (c *cluster) backupsGoOn(t *testing.T, b *bucket, base archive.Manifest) {
	next := b.hasBackup(t)
	if next.EtcdClusterID == base.EtcdClusterID {
		t.Fatalf("the newest snapshot is from before the restore: %s", next.Name)
	}
	b.awaitHistory(t, next)
	run(t, c.dir, b.command("verify", "prod", "--kubeconfig", testenv.WriteFile(t, c.dir+"/admin.conf", c.config, 0o600))...).want(t, 0)
	run(t, c.dir, "status", "-f", c.File).want(t, 0)
}

// command returns the arguments with which an operator reads the backups below a prefix.
func (b *bucket) command(verb, prefix string, args ...string) []string {
	return append([]string{"backup", verb, b.url + "/" + prefix, "-i", b.dir + "/identity.txt", "--s3-credentials", b.dir + "/read.key",
		"--s3-ca", b.dir + "/ca.crt"}, args...)
}

func (b *bucket) awaitChangesUntil(t *testing.T, moment time.Time) {
	eventually(t, "the bucket has the latest changes", func() error {
		if all := b.archives(t, archive.Segment); len(all) == 0 || all[len(all)-1].Time.Before(moment) {
			return fmt.Errorf("none of %d segments ends after %s", len(all), moment)
		}
		return nil
	})
}

// fileFromBackup deletes the cluster file and the S3 key that it names, and uses those from the backup instead, with the SSH settings
// added. The flags are for backup restore.
func (c *cluster) fileFromBackup(t *testing.T, b *bucket, flags ...string) {
	ssh := c.load(t).Spec.SSH
	sh(t, c.dir, `rm -f "$0" aws-credentials`, c.File)
	run(t, c.dir, b.command("restore", "prod", flags...)...).want(t, 0)
	sh(t, c.dir, `mv ./*-restore/cluster.yaml "$0"; cp -a ./*-restore/. .; rm -r ./*-restore`, c.File)
	c.edit(t, func(f *spec.Cluster) { f.Spec.SSH = ssh })
}

func (c *cluster) refusesBadBackups(t *testing.T, b *bucket, fresh []string) {
	state := func(h string) string {
		return c.on(t, h, `set -- /etc/kubernetes /etc/quorate /etc/hosts /etc/systemd/system /opt/quorate /var/lib/etcd
find "$@" 2>/dev/null | sort; find "$@" -type f -size -1000k 2>/dev/null | sort | xargs sha256sum`)
	}
	all := append(slices.Clone(fresh), "w1")
	before := lists.Map(all, state)
	refused := func(prefix string, args ...string) result {
		t.Helper()
		r := run(t, c.dir, b.command("restore", prefix, append(args, "--yes", "-f", c.File)...)...).want(t, 3)
		t.Log(r.err)
		for i, h := range all {
			if now := state(h); now != before[i] {
				t.Fatalf("%s has changed %s from\n%s\nto\n%s", r, h, before[i], now)
			}
		}
		return r
	}
	newIdentity(t, b.dir+"/wrong.txt")
	refused("prod", "-i", b.dir+"/wrong.txt").says(t, b.recipient)

	newest := b.hasBackup(t)
	b.copyTo(t, "truncated", newest.PartName(0))
	refused("truncated").says(t, newest.Name, "truncated")

	// Whoever has the hosts' S3 key and the public key can add a backup that decrypts.
	b.copyTo(t, "planted", "")
	other := archivetest.New(t, newest.Cluster, b.server.Client(t, s3test.WriteOnly, "planted"))
	other.Recipient = b.recipient
	other.Write(t, archive.Manifest{Kind: archive.Keys, Time: time.Now()}, []byte("keys"))
	planted := other.Write(t, archive.Manifest{Kind: archive.Snapshot, Time: time.Now(), EtcdClusterID: newest.EtcdClusterID,
		Revision: newest.Revision + 1e6}, []byte("data"))
	refused("planted").says(t, planted.Name, "another CA")
}

// copyTo copies the backups to another prefix, with only the first half of one object.
func (b *bucket) copyTo(t *testing.T, prefix, halved string) {
	from, to := b.server.Client(t, s3test.ReadOnly, "prod"), b.server.Client(t, s3test.WriteOnly, prefix)
	all, err := from.List(t.Context(), "")
	for _, o := range all {
		var data []byte
		if data, err = from.Get(t.Context(), o.Name, o.Size); o.Name == halved {
			data = data[:len(data)/2]
		}
		if err == nil {
			err = to.Put(t.Context(), o.Name, data)
		}
		if err != nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// restoreKilledOnce kills the restore when a new host has the old keys and no data, which is when an empty etcd could start there.
func (c *cluster) restoreKilledOnce(t *testing.T, b *bucket) {
	r := c.beginTo(t, b.command("restore", "prod")...)
	r.killedAfter(t, "certs")
	t.Log(run(t, c.dir, b.command("restore", "prod", "--yes", "-f", c.File)...).want(t, 0).out)
}

func (c *cluster) timeRestore(t *testing.T, b *bucket, fresh []string) {
	ctx, cancel := context.WithCancel(t.Context())
	start, api := time.Now(), c.throughWorker(t)
	var serving, members time.Duration
	var poll sync.WaitGroup
	poll.Go(func() {
		for ctx.Err() == nil && api.do(ctx, http.MethodGet, "/writer", "") != nil {
			time.Sleep(250 * time.Millisecond)
		}
		serving = time.Since(start)
	})
	r := c.beginTo(t, b.command("restore", "prod")...)
	for r.until(func(ev engine.Event) bool { return ev.Kind == engine.StepDone && ev.Step.Kind == "promote" }) {
		members = time.Since(start)
	}
	code := r.end()
	cancel()
	poll.Wait()
	t.Logf("from nothing: the worker reaches the API after %.0f s, etcd has %d voters after %.0f s, and the command ends after %.0f s\n%s",
		serving.Seconds(), len(fresh), members.Seconds(), time.Since(start).Seconds(), timeline(r.seen))
	if code != 0 || members == 0 {
		t.Fatalf("exit %d\n%s", code, r.err.String())
	}
	if serving > 90*time.Second || members > 180*time.Second {
		t.Error("the limits are 90 s and 180 s")
	}
}

// configMaps is a client for the ConfigMaps in the default namespace.
type configMaps struct{ client *traffic.Client }

// throughWorker sends requests to w1's load balancer.
func (c *cluster) throughWorker(t *testing.T) configMaps {
	return configMaps{c.via(t, "w1", c.door(), "kubernetes").Open()}
}

func (m configMaps) do(ctx context.Context, method, path, body string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return m.client.Do(ctx, method, "/api/v1/namespaces/default/configmaps"+path, json.RawMessage(body), nil)
}

// fill stores random bytes, which do not compress.
func (m configMaps) fill(t *testing.T, bytes int) {
	data := make([]byte, 250_000)
	for i := range bytes / len(data) {
		rand.Read(data)
		body := fmt.Sprintf(`{"metadata": {"name": "fill-%d"}, "binaryData": {"a": %q}}`, i, base64.StdEncoding.EncodeToString(data))
		if err := m.do(t.Context(), http.MethodPost, "", body); err != nil {
			t.Fatal(err)
		}
	}
}

// writeSteadily writes the time to the ConfigMap writer five times a second. stop returns the last one that was acknowledged.
func (m configMaps) writeSteadily(t *testing.T) (stop func() time.Time) {
	if err := m.do(t.Context(), http.MethodPost, "", `{"metadata": {"name": "writer"}}`); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var last time.Time
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			now := time.Now()
			body := fmt.Sprintf(`{"metadata": {"name": "writer"}, "data": {"at": %q}}`, now.Format(time.RFC3339Nano))
			if m.do(ctx, http.MethodPut, "/writer", body) == nil {
				last = now
			}
		}
	})
	return func() time.Time { cancel(); writer.Wait(); return last }
}
