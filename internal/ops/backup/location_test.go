package backup_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/cli"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/util/testenv"
)

// cases each get their own copy of one location.
var cases = map[string]func(*testing.T, operator, *uploads){
	"intact": intact, "wrong key": wrongKey, "damaged": damaged, "gap": gap, "planted": planted, "clusters": clusters,
	"timelines": timelines, "untrusted names": untrustedNames, "old node returns": oldNodeReturns, "rotated CAs": rotatedCAs,
	"removed node": removedNodeReturns(false), "removed node, format 3": removedNodeReturns(true),
	"old CA": removedNodeWithOldCA(false), "old CA, format 3": removedNodeWithOldCA(true), "no manifests": keysWithoutManifests,
	"upgraded": upgraded, "mislabelled": mislabelled, "named snapshot": namedSnapshot, "broken history": brokenHistory,
	"archived": archivedObjects, "predecessor": predecessor, "key taken off the nodes": keyTakenOff,
	"copy before a rotation": copyBeforeRotation,
}

func TestDirectory(t *testing.T) {
	original := t.TempDir()
	written := upload(t, store.Dir(original))
	for name, test := range cases {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			testenv.Must(0, os.CopyFS(dir, os.DirFS(original)))
			u := written.in(store.Dir(dir))
			test(t, newOperator(t, u, dir), u)
		})
	}
}

func (u uploads) in(s store.Store) *uploads {
	c := *u.Cluster
	c.Store, u.Cluster, u.reader = s, &c, s
	return &u
}

func (u *uploads) put(t *testing.T, name, text string) {
	testenv.Must(0, u.Store.Put(t.Context(), name, []byte(text)))
}

func (u *uploads) identities() []age.Identity {
	return testenv.Must(archive.ParseIdentity(u.Identity, nil)).Keys
}

func (u *uploads) content(t *testing.T, m archive.Manifest) []byte {
	var b bytes.Buffer
	testenv.Must(0, m.Extract(t.Context(), u.reader, u.identities(), &b))
	return b.Bytes()
}

func intact(t *testing.T, o operator, u *uploads) {
	o.run("list", 0, "Cluster prod, CA "+u.hash(), "2 to 6", "recoverable")
	o.run("verify --all", 0, "revision 6", "warning: nothing confirms")
	o.restores("", 6, u.snapshots[1].Name, "quorate etcd restore out/prod-6.db -f out/cluster.yaml")
	o.restores("--at 3", 3, u.snapshots[0].Name)
	o.restores("--at "+u.at5.Format(time.RFC3339Nano), 5)
	o.run("restore --to-dir out --at 7", 3, "the history ends before that")
	o.run("restore --at 5", 0, "--at 5 --identity backup.key -f prod-restore/cluster.yaml")
	if out := o.run("restore --at 00:00", 0, "--at 20"); strings.Contains(out, "--at 00:00") {
		t.Error("the next command has a time that depends on when it is run")
	}
	if all := testenv.Must(filepath.Glob("prod-restore/*")); fmt.Sprint(all) != "[prod-restore/backup-s3.key prod-restore/cluster.yaml]" {
		t.Errorf("wrote %v", all)
	}
	testenv.Must(0, os.WriteFile("prod-restore/cluster.yaml", []byte("edited"), 0o600))
	o.run("restore", 0, "left unchanged")
	if got := testenv.Must(os.ReadFile("prod-restore/cluster.yaml")); string(got) != "edited" {
		t.Errorf("the edited cluster file became %q", got)
	}
}

func wrongKey(t *testing.T, o operator, u *uploads) {
	var recipient bytes.Buffer
	for _, want := range []int{0, 3} { // it never replaces a key
		if got := cli.Main([]string{"backup", "keygen", "new.key"}, nil, &recipient, new(bytes.Buffer)); got != want {
			t.Errorf("keygen: exit code %d, want %d", got, want)
		}
	}
	o.run("restore -i new.key --to-dir out", 3, u.keys[1].Name+": wrong private key", u.Recipient)
	o.run("verify -i new.key", 1, "wrong private key")
	u.Recipient = strings.TrimSpace(recipient.String())
	m := writeKeys(t, u.Cluster, time.Now().Add(time.Second), "# for the new key") // names have whole seconds
	o.run("restore", 3, m.Name+": wrong private key", "The newest good backup is "+u.keys[1].Name)
	o.run("restore -i new.key", 0, m.Name)
}

func damaged(t *testing.T, o operator, u *uploads) {
	u.put(t, u.segments[3].PartName(0), "x")
	o.run("verify", 0) // the newest backup does not need it
	o.run("verify --all", 1, u.segments[3].Name)
	u.put(t, u.segments[6].PartName(0), "x")
	o.run("restore --to-dir out", 3, u.segments[6].Name+": part 1 of 1 is truncated", "The newest good backup is revision 5")
	o.restores("--skip-invalid", 5, u.segments[6].Name)
	o.restores("--at 5", 5)
	u.put(t, u.snapshots[1].PartName(0), "x")
	o.run("restore --to-dir out", 3, u.snapshots[1].Name+": part 1 of 1 is truncated", "The newest good backup is revision 2")
	o.run("restore --to-dir out --at 5", 3, u.snapshots[1].Name, "cannot recover revision 5")
	u.put(t, u.snapshots[0].PartName(0), "x")
	o.run("restore --to-dir out --skip-invalid", 3, u.snapshots[0].Name, "there is no snapshot")
}

func gap(t *testing.T, o operator, u *uploads) {
	later := u.segments[6]
	later.FirstRevision, later.Revision, later.FirstTime, later.Time = 9, 9, time.Now(), time.Now()
	u.Write(t, later, nil)
	o.run("list", 0, "gap")
	o.restores("", 6, "cannot be recovered")
}

func planted(t *testing.T, o operator, u *uploads) {
	stranger := archivetest.New(t, "prod", u.Store)
	stranger.Recipient = u.Recipient
	data := u.snapshots[1]
	data.Time, data.Revision = time.Now(), 9
	data = stranger.Write(t, data, nil)
	o.run("restore --to-dir out", 3, data.Name+": it is signed by another CA", "The newest good backup is revision 6")

	keys := writeKeys(t, stranger, time.Now(), "# planted")
	o.run("restore", 3, "different CAs", u.hash(), keys.Name)
	o.run("restore --ca-cert-hash "+u.hash(), 3, keys.Name+": it is signed by another CA")
	o.run("verify --ca-cert-hash sha256:"+strings.Repeat("0", 64), 3, "signed by a trusted CA")
	o.restores("--skip-invalid --ca-cert-hash "+u.hash(), 6)
	testenv.Must(0, os.WriteFile("config", testenv.Must(kubeconfig.Kubeconfig("prod", "admin", "https://192.0.2.1", u.Keys.CA.Cert,
		[]byte("c"), []byte("k"))),
		0o600))
	o.restores("--skip-invalid --kubeconfig config", 6)
	testenv.Must(0, os.WriteFile("backup.key", fmt.Appendf(u.Identity, "# ca-cert-hash: %s\n", u.hash()), 0o600))
	o.restores("--skip-invalid", 6)

	// Keys that claim the real CA must not pass for it when a restore compares them with the surviving hosts.
	mixed := *stranger
	mixed.Name = "mixed"
	keys = mixed.Write(t, archive.Manifest{Kind: archive.Keys, Time: time.Now()}, keysTar(u.Cluster, ""))
	o.run("restore --cluster mixed --ca-cert-hash "+archive.Hashes(stranger.Keys.CA.Cert)[0], 3, keys.Name+": it holds the keys of another CA")
}

func clusters(t *testing.T, o operator, u *uploads) {
	writeKeys(t, archivetest.New(t, "staging", u.Store), time.Now(), "")
	o.run("list", 0, "Cluster prod", "Cluster staging", "cannot be restored")
	o.run("restore", 3, "several clusters", "--cluster")
	o.run("list --cluster test", 3, "no backup of the cluster test")
	o.restores("--cluster prod", 6)
	o.restores("--ca-cert-hash "+u.hash(), 6)
}

// A restore to revision 2 has started a new timeline.
func timelines(t *testing.T, o operator, u *uploads) {
	m := u.snapshots[0]
	m.EtcdClusterID, m.Time, m.Members = 0xabc, time.Now(), []archive.Member{{PeerURLs: []string{"https://[2001:db8::1]:2380"}}}
	m = u.Write(t, m, u.content(t, u.snapshots[0]))
	o.run("list", 0, "new timeline")
	o.restores("", 2, m.Name)
	o.restores("--at 5", 5)

	c := testenv.Must(testenv.Must(backup.Open(t.Context(), u.reader)).Choose(t.Context(), backup.Choice{}, u.identities()))
	got := testenv.Must(c.Fetch(t.Context(), backup.Request{At: history.Point{Revision: 6}}, t.TempDir())).Origin
	if want := fmt.Sprintf("{[%x abc] [192.0.2.1 2001:db8::1] 6 }", u.snapshots[0].EtcdClusterID); fmt.Sprint(got) != want {
		t.Errorf("a restore is told %v, want %s", got, want)
	}
}

// The cluster was restored to revision 2 on new hosts, and then its old control plane came back.
func oldNodeReturns(t *testing.T, o operator, u *uploads) {
	old, start := u.snapshots[1].EtcdClusterID, time.Now()
	keys := func(id uint64, revision int64, after time.Duration, text string) archive.Manifest {
		return u.Write(t, archive.Manifest{Kind: archive.Keys, EtcdClusterID: id, Revision: revision, Time: start.Add(after)},
			keysTar(u.Cluster, text))
	}
	snapshot := func(m archive.Manifest, id uint64, after time.Duration) archive.Manifest {
		content := u.content(t, m)
		m.EtcdClusterID, m.Time = id, start.Add(after)
		return u.Write(t, m, content)
	}
	keys(0xabc, 1e15, 0, "# new")
	o.restores("", 6) // the restored cluster has no snapshot yet
	restored := snapshot(u.snapshots[0], 0xabc, time.Second)

	// Without quorum, it uploads only keys.
	keys(old, 6, time.Hour, "# stale")
	keys(0, 0, time.Hour, "# stale, from an older quorate")
	o.restores("", 2, restored.Name, fmt.Sprintf("%x, on cp1", old))
	o.restores("--at 5", 5)
	o.run("list", 0, "Newest keys: "+history.FormatTime(start), "those are ignored")

	// With quorum, it could also be the original of a copy.
	stale := snapshot(u.snapshots[1], old, 2*time.Hour)
	o.run("list", 0, "several etcd clusters")
	o.run("verify", 3, "several etcd clusters", "--etcd-cluster-id abc")
	o.run("restore --to-dir out", 3, "several etcd clusters")
	o.run("restore --etcd-cluster-id def", 3, "no backup of prod from the etcd cluster def")
	o.restores("--etcd-cluster-id abc", 2, restored.Name)
	keys(old, 6, 3*time.Hour, "# new")
	o.restores(fmt.Sprintf("--etcd-cluster-id %x", old), 6, stale.Name)

	// It was turned off, and the restored cluster went on.
	o.restores("", 2, snapshot(u.snapshots[0], 0xabc, 27*time.Hour).Name, "those are ignored")
}

func untrustedNames(t *testing.T, o operator, u *uploads) {
	u.put(t, "snapshots/prod/20991231T000000Z_1_99_00000000.00001.zst.age", "an upload without a manifest")
	u.put(t, "snapshots/prod/notes.json", "{}")
	o.run("list", 0, "are ignored: 1")
	o.restores("", 6)
	// A segment that is not verified until it is needed claims to continue the history.
	name := fmt.Sprintf("segments/prod/20000101T000000.000Z_%s_9_7_20000101T000000.000Z_00000000", u.segments[6].Timeline)
	u.put(t, name+".json", "{}")
	o.restores("", 6, name)
}

// rotatedCAs restores the snapshots from before a rotation with the keys from after it, whichever CA the operator knows.
func rotatedCAs(t *testing.T, o operator, u *uploads) {
	old := u.hash()
	for to := range model.Generation(3) {
		for _, k := range model.CAKeys {
			u.Keys = testenv.Must(u.Keys.AdvanceCA(k, to+1, 0, time.Now().AddDate(-4, 0, 0)))
		}
		u.keys = append(u.keys, writeKeys(t, u.Cluster, time.Now(), map[bool]string{false: "# old", true: "# new"}[to == 2]))
	}
	for _, pin := range []string{"", "--ca-cert-hash " + old, "--ca-cert-hash " + u.hash()} {
		o.restores(pin, 6, u.keys[len(u.keys)-1].Name)
		o.run("verify --all "+pin, 0)
	}
	// A cluster that only claims the old CA as its own does not succeed it.
	stranger := archivetest.New(t, "prod", u.Store)
	stranger.Recipient = u.Recipient
	stranger.Write(t, archive.Manifest{Kind: archive.Keys, Time: time.Now(), TrustedCAs: []string{old, u.hash()}},
		keysTar(stranger, "# planted"))
	o.restores("--skip-invalid --ca-cert-hash "+old, 6)
}
