package backup_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/testenv"
)

// hostKeys is an upload of the keys by one host.
type hostKeys struct {
	host       string
	keys       pki.Shared
	revision   int64
	after      time.Duration // from now
	kubernetes string
	format3    bool   // the manifest lacks the generation
	etcd       uint64 // by default that of the snapshots
	keyless    bool   // the CA key is kept outside the cluster
	aside      bool   // the archive lacks the control plane's manifests
}

func (u *uploads) writeHostKeys(t *testing.T, k hostKeys) archive.Manifest {
	c := *u.Cluster
	c.Keys = k.keys
	h := files.Host{Name: k.host, Needs: map[string][]string{"kube-apiserver": nil, "kube-controller-manager": nil, "kube-scheduler": nil}}
	if k.aside {
		h.Needs = nil
	}
	at := layout.Systemd()
	at.PKI.KeyElsewhere = k.keyless
	b := files.Collect(k.keys, at, h)
	b.ClusterFile = []byte("# new")
	m := archive.Manifest{Kind: archive.Keys, Cluster: c.Name, Host: k.host, Time: time.Now().Add(k.after), Revision: k.revision,
		EtcdClusterID: cmp.Or(k.etcd, u.snapshots[0].EtcdClusterID), Versions: archive.Versions{Kubernetes: k.kubernetes}}
	if m.NameCAs(k.keys); !k.format3 {
		m.Generation = new(b.Generation())
	}
	return testenv.Must(c.Writer(t, m.Kind).Write(t.Context(), m, bytes.NewReader(testenv.Must(b.Tar(m.Time)))))
}

func rotated(keys pki.Shared, k model.Key) pki.Shared {
	for range 3 {
		keys = testenv.Must(keys.Rotate(k))
	}
	return keys
}

// removedNodeReturns has cp3 upload its keys from before a rotation, with the current revision of a dedicated etcd.
func removedNodeReturns(format3 bool) func(*testing.T, operator, *uploads) {
	return func(t *testing.T, o operator, u *uploads) {
		u.writeHostKeys(t, hostKeys{host: "cp1", keys: u.Keys, revision: 2, after: 24 * 365 * time.Hour, format3: format3})
		current := u.writeHostKeys(t, hostKeys{host: "cp1", keys: rotated(u.Keys, model.ServiceAccountKey), revision: 3, format3: format3})
		again := u.snapshots[1] // etcd goes on after cp1 is lost
		again.Time = again.Time.Add(time.Millisecond)
		u.Write(t, again, u.content(t, u.snapshots[1]))
		stale := u.writeHostKeys(t, hostKeys{host: "cp3", keys: u.Keys, revision: 6, after: time.Hour, format3: format3})
		o.restores("", 6, current.Name)
		o.run("restore", 0, current.Name)
		o.restores("--keys-archive "+o.location+"/"+stale.Name+".json", 6, "and "+stale.Name, current.Name+" has keys of a later generation")
		o.run("restore --keys-archive "+u.snapshots[0].Name, 3, "holds no keys archive")
		o.run("list --all", 0, stale.Name, current.Name, u.snapshots[0].Name)
		u.put(t, current.PartName(0), "x")
		o.run("restore --to-dir out", 3, current.Name+": part 1 of 1 is truncated")
	}
}

// removedNodeWithOldCA has cp3 upload after every phase of a rotation that it has missed.
func removedNodeWithOldCA(format3 bool) func(*testing.T, operator, *uploads) {
	return func(t *testing.T, o operator, u *uploads) {
		keys, stale := u.Keys, archive.Manifest{}
		for to := range model.Generation(3) {
			keys = advanceCAs(keys, to+1)
			current := u.writeHostKeys(t, hostKeys{host: "cp1", keys: keys, revision: 3 + int64(to), format3: format3})
			stale = u.writeHostKeys(t, hostKeys{host: "cp3", keys: u.Keys, revision: 6, after: time.Hour, format3: true})
			for _, pin := range []string{"", "--ca-cert-hash " + u.hash(), "--ca-cert-hash " + archive.Hashes(keys.CA.Cert)[0]} {
				o.restores(pin, 6, current.Name)
			}
		}
		o.run("verify --all", 0)
		latest := archive.Hashes(keys.CA.Cert)[0]
		o.run("list --ca-cert-hash "+u.hash(), 0, "A restore uses the backups under "+latest, latest+" (trusted)")
		o.restores("--keys-archive "+stale.Name, 6, "and "+stale.Name, "a CA that the cluster no longer uses")
		o.run("restore --keys-archive "+stale.Name+" --ca-cert-hash "+archive.Hashes(keys.CA.Cert)[0], 3, "not named as trusted")
	}
}

func advanceCAs(keys pki.Shared, to ...model.Generation) pki.Shared {
	for _, generation := range to {
		for _, k := range model.CAKeys {
			keys = testenv.Must(keys.AdvanceCA(k, generation, 0, time.Now().AddDate(-4, 0, 0)))
		}
	}
	return keys
}

// predecessor has the keys of an earlier cluster with the same name, which were rotated.
func predecessor(t *testing.T, o operator, u *uploads) {
	keys := rotated(archivetest.New(t, "prod", u.Store).Keys, model.ServiceAccountKey)
	old := u.writeHostKeys(t, hostKeys{host: "cp1", keys: keys, etcd: 0x77, revision: 900, after: -200 * 24 * time.Hour})
	o.restores("--ca-cert-hash "+u.hash(), 6, old.Name+": it is signed by another CA")
}

// keyTakenOff lowers the generation: the CA key was rotated, and is then kept outside the cluster.
func keyTakenOff(t *testing.T, o operator, u *uploads) {
	keys := advanceCAs(u.Keys, 1, 2, 3)
	u.writeHostKeys(t, hostKeys{host: "cp1", keys: keys, revision: 5})
	without := u.writeHostKeys(t, hostKeys{host: "cp1", keys: keys, revision: 6, after: time.Hour, keyless: true})
	o.restores("--ca-cert-hash "+archive.Hashes(keys.CA.Cert)[0], 6, "and "+without.Name, "has keys of a later generation")
}

// copyBeforeRotation has a test restore, with its high revision, upload to the same location before the original rotates its CAs.
func copyBeforeRotation(t *testing.T, o operator, u *uploads) {
	u.writeHostKeys(t, hostKeys{host: "copy", keys: u.Keys, etcd: 0xabc, revision: 1e15, after: time.Minute})
	keys, current := u.Keys, archive.Manifest{}
	for to := range model.Generation(3) {
		keys = advanceCAs(keys, to+1)
		current = u.writeHostKeys(t, hostKeys{host: "cp1", keys: keys, revision: 4 + int64(to), after: time.Duration(to+1) * time.Hour})
	}
	o.restores(fmt.Sprintf("--ca-cert-hash %s --etcd-cluster-id %x", u.hash(), current.EtcdClusterID), 6, "and "+current.Name)
}

func keysWithoutManifests(t *testing.T, o operator, u *uploads) {
	whole := u.writeHostKeys(t, hostKeys{host: "cp1", keys: u.Keys, revision: 5, format3: true})
	u.writeHostKeys(t, hostKeys{host: "cp1", keys: u.Keys, revision: 6, format3: true, aside: true})
	o.restores("", 6, whole.Name)
}

// upgraded has an upgrade at revision 5, after the newest snapshot.
func upgraded(t *testing.T, o operator, u *uploads) {
	base := u.snapshots[1]
	base.Time, base.Versions.Kubernetes = base.Time.Add(time.Millisecond), "v1.9.1"
	u.Write(t, base, u.content(t, u.snapshots[1]))
	before := u.writeHostKeys(t, hostKeys{host: "cp1", keys: u.Keys, revision: 4, kubernetes: "v1.9.1"})
	after := u.writeHostKeys(t, hostKeys{host: "cp1", keys: u.Keys, revision: 5, kubernetes: "v1.10.3"})
	o.restores("", 6, "Kubernetes v1.10.3", after.Name)
	o.restores("--at 4", 4, "Kubernetes v1.9.1", before.Name)
	o.run("restore --at 4", 0, "Kubernetes v1.9.1", before.Name)
}

// mislabelled has a snapshot at revision 4 whose manifest says 3, as the only one of a later etcd cluster.
func mislabelled(t *testing.T, o operator, u *uploads) {
	m := u.snapshots[1]
	m.EtcdClusterID, m.Revision, m.Time = 0xabc, 3, time.Now().Add(time.Hour)
	m = u.Write(t, m, u.content(t, u.snapshots[1]))
	o.restores("", 4, m.Name)
	o.run("verify --all", 0, "revision 4")
	o.restores("--snapshot-archive "+m.Name, 4)
	o.restores("--snapshot-archive "+m.Name+" --at 3", 4, "listed with revision 3 is at revision 4")
}

func namedSnapshot(t *testing.T, o operator, u *uploads) {
	old := u.snapshots[0].Name
	u.put(t, u.snapshots[1].PartName(0), "x")
	o.restores("--snapshot-archive "+old, 2)
	o.restores("--snapshot-archive "+old+" --at latest", 6, old)
	o.run("restore --to-dir out --snapshot-archive "+u.snapshots[1].Name, 3, "is truncated", "name another")
	o.run("restore --to-dir out --snapshot-archive "+old+" --at 9", 3, "leave out --at")
}

// brokenHistory has a segment with a valid signature that the recorder cannot have written.
func brokenHistory(t *testing.T, o operator, u *uploads) {
	m := u.segments[6]
	m.FirstRevision, m.Revision, m.FirstTime, m.Time = 7, 7, m.Time, time.Now()
	m = u.Write(t, m, []byte("no segment"))
	o.run("restore --to-dir out", 3, m.Name, "The newest good backup is revision 6")
	o.restores("--skip-invalid", 6)
}

// glacier is a location in which some objects are in an archive storage class.
type glacier struct {
	store.Store
	archived func(name string) bool
}

func (g glacier) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	if g.archived(name) {
		return nil, &s3.StatusError{Host: "s3.example.com", Status: http.StatusForbidden, Code: "InvalidObjectState"}
	}
	return g.Store.Get(ctx, name, limit)
}

func archivedObjects(t *testing.T, _ operator, u *uploads) {
	verify := func(all bool, archived ...string) (backup.Verification, error) {
		l, err := backup.Open(t.Context(), glacier{u.reader, func(name string) bool {
			owner, _ := archive.Owner(name)
			return strings.Contains(strings.Join(archived, " "), owner)
		}})
		if err != nil {
			return backup.Verification{}, err
		}
		testenv.Must(l.List(t.Context(), backup.Choice{}, true))
		return testenv.Must(l.Choose(t.Context(), backup.Choice{}, u.identities())).Verify(t.Context(), backup.Request{}, all, t.TempDir())
	}
	keys, snapshot := writeKeys(t, u.Cluster, time.Now().Add(-time.Hour), "# old"), u.snapshots[0]
	snapshot.Time = keys.Time
	v := testenv.Must(verify(false, keys.Name, u.Write(t, snapshot, u.content(t, snapshot)).Name))
	if testenv.Contains(t, v.Text(), keys.Name, "InvalidObjectState", "revision 6"); !v.OK() {
		t.Errorf("old archives fail the verification of the newest:\n%s", v.Text())
	}
	if v := testenv.Must(verify(true, keys.Name)); v.OK() {
		t.Error("--all succeeds without having read an archive")
	}
	if v := testenv.Must(verify(false, u.segments[6].Name)); v.OK() || v.Backup.Revision != 5 {
		t.Errorf("without the newest segment, want a failure that offers revision 5:\n%s", v.Text())
	}
	if _, err := verify(false, keys.Name, u.keys[0].Name, u.keys[1].Name); err == nil || !strings.Contains(err.Error(), "403") {
		t.Errorf("without any keys: %v", err)
	}
}

// listings counts the objects that a location has listed.
type listings struct {
	store.Store
	objects *atomic.Int64
}

func (l listings) ListRange(ctx context.Context, prefix string, only store.Range) ([]store.Object, error) {
	all, err := l.Store.ListRange(ctx, prefix, only)
	l.objects.Add(int64(len(all)))
	return all, err
}

// A month ago, the cluster wrote a long history. Restoring a moment lists only the part around it.
func TestLongHistoryIsListedInParts(t *testing.T) {
	dir, elsewhere := t.TempDir(), store.Dir(t.TempDir())
	written := upload(t, elsewhere).in(elsewhere)
	u := written.in(store.Dir(dir))
	o, month := newOperator(t, u, dir), 30*24*time.Hour
	writeKeys(t, u.Cluster, time.Now(), "# new")
	for _, m := range written.segments {
		u.Write(t, m, written.content(t, m))
	}
	u.Write(t, written.snapshots[0], written.content(t, written.snapshots[0]))
	const filler = 12000
	for n := range filler { // only their names are read
		at := time.Now().Add(-month + time.Duration(n)*time.Minute).UTC().Format("20060102T150405.000Z")
		testenv.Check(t, os.WriteFile(fmt.Sprintf("%s/segments/prod/%s_1_1_2_%s_00000000.json", dir, at, at), nil, 0o600))
	}
	for _, days := range []time.Duration{29, 28, 10, 9, 8, 3} {
		m := written.snapshots[0]
		m.Time, m.Revision = m.Time.Add(-days*24*time.Hour), 1
		u.Write(t, m, nil)
	}
	var objects atomic.Int64
	l := testenv.Must(backup.Open(t.Context(), listings{u.reader, &objects}))
	c := testenv.Must(l.Choose(t.Context(), backup.Choice{}, u.identities()))
	if got := testenv.Must(c.Fetch(t.Context(), backup.Request{}, t.TempDir())); got.Revision != 6 || objects.Load() > filler/2 {
		t.Errorf("got revision %d after listing %d objects; want 6, and far fewer than %d", got.Revision, objects.Load(), filler)
	}
	o.run("list", 0, "2 to 6", "is not shown; --all lists it")
	if out := o.run("list --all", 0, history.NoSnapshot); strings.Contains(out, "is not shown") {
		t.Error("--all leaves something out")
	}
}

// A server is asked for parts of a period at the same time. Together they must have every segment, also one that ends where a part does.
func TestPartsOfAListingLeaveNoGap(t *testing.T) {
	dir := store.Dir(t.TempDir())
	c, end := archivetest.New(t, "prod", dir), time.Now().UTC().Truncate(time.Second)
	t.Cleanup(backup.SetClock(func() time.Time { return end }))
	writeKeys(t, c, end, "")
	c.Write(t, archive.Manifest{Kind: archive.Snapshot, EtcdClusterID: 1, Revision: 1, Time: end.Add(-100 * time.Hour)}, nil)
	w := c.Writer(t, archive.Segment)
	for hour := range int64(110) {
		to := end.Add(time.Duration(hour-99) * time.Hour)
		testenv.Must(w.Write(t.Context(), archive.Manifest{Kind: archive.Segment, Cluster: c.Name, EtcdClusterID: 1, FirstRevision: hour + 2,
			Revision: hour + 2, FirstTime: to.Add(-time.Hour), Time: to}, strings.NewReader("")))
	}
	l := testenv.Must(backup.Open(t.Context(), listings{dir, new(atomic.Int64)}))
	spans := testenv.Must(l.List(t.Context(), backup.Choice{}, false)).Clusters[0].History
	if len(spans) != 1 || spans[0].LastRevision != 111 {
		t.Errorf("want one span up to revision 111: %+v", spans)
	}
}

// The whole history is older than the part that is always listed.
func TestOldMomentIsRestoredFromALongHistory(t *testing.T) {
	dir := t.TempDir()
	u := upload(t, store.Dir(dir)).in(store.Dir(dir))
	o := newOperator(t, u, dir)
	for n := range 3000 {
		at := time.Now().Add(-time.Duration(100+n) * time.Hour).UTC().Format("20060102T150405.000Z")
		testenv.Check(t, os.WriteFile(fmt.Sprintf("%s/segments/prod/%s_1_1_2_%s_00000000.json", dir, at, at), nil, 0o600))
	}
	week := 7 * 24 * time.Hour
	t.Cleanup(backup.SetClock(func() time.Time { return time.Now().Add(week) }))
	for day := range time.Duration(5) {
		m := u.snapshots[1]
		m.Time, m.Revision = m.Time.Add(week-day*24*time.Hour), 1000-int64(day)
		u.Write(t, m, nil)
	}
	o.restores("--at 5", 5)
	o.restores("--at "+u.at5.Format(time.RFC3339Nano), 5)
}

// The recorder's unit has UMask=0077, and earlier releases have left such directories.
func TestEveryoneCanListADirectory(t *testing.T) {
	dir := t.TempDir()
	defer syscall.Umask(syscall.Umask(0o077))
	testenv.Check(t, os.Mkdir(dir+"/segments", 0o755), store.Dir(dir).Put(t.Context(), "segments/prod/x.json", nil))
	for _, name := range []string{"segments", "segments/prod", "segments/prod/x.json"} {
		if mode := testenv.Must(os.Stat(dir + "/" + name)).Mode(); mode&0o044 != 0o044 {
			t.Errorf("%s has mode %s", name, mode)
		}
	}
}
