package undo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func (c *cluster) base(t *testing.T) history.Base {
	file := filepath.Join(t.TempDir(), "base.db")
	testenv.Check(t, c.save(t.Context(), file))
	return history.Base{Name: "cp1:base.db", Revision: testenv.Must(etcd.CheckSnapshotFile(file)).Revision, Time: time.Now(),
		Open: func(context.Context, string) (string, error) { return file, nil }}
}

func testHistory(t *testing.T, c *cluster) {
	const ns = "history"
	c.namespace(t, ns, join(password, "{apiVersion: example.com/v1, kind: Database, metadata: {name: main}, spec: {size: 3}}\n"))
	c.patch(t, "database/main", ns, "{spec: {size: 4}, metadata: {finalizers: [example.com/hold]}}")
	c.delete(t, ns, "database/main")
	c.patch(t, "database/main", ns, "{metadata: {finalizers: null}}")
	h := historyOf(t, c.job(t, "database1/main", ns), 50)
	t.Log(h.Text())
	got := lists.Map(h.Entries, func(e Entry) string { return fmt.Sprint(e.Event, e.Managers, e.Fields) })
	if want := []string{"created[helm] []", `changed[quorate] [metadata.finalizers: added ["example.com/hold"] spec.size: 3 -> 4]`,
		"deletion requested[] []", "deleted[] []"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if h = historyOf(t, c.job(t, "database/main", ns), 2); h.Omitted != 2 || h.Entries[0].Event != DeletionRequested {
		t.Errorf("the last two:\n%s", h.Text())
	}
	c.apply(t, ns, strings.Replace(password, "hunter2", "hunter3", 1))
	h = historyOf(t, c.job(t, "secret/password", ns), 50)
	if shown := h.Text() + string(testenv.Must(json.Marshal(h))); !strings.Contains(shown, "data.password: changed") ||
		strings.Contains(shown, "hunter") || strings.Contains(shown, encoded[:8]) {
		t.Errorf("the history of a Secret:\n%s", shown)
	}
}

// The deletion begins in a segment, and ends after the recorder has finished its last one.
func testRecorded(t *testing.T, c *cluster) {
	const ns = "recorded"
	c.namespace(t, ns, join(configMap("a", "in the base"), configMap("b", "in the base")))
	dir := t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stopped := make(chan error, 1)
	go func() {
		stopped <- history.Record(ctx, history.Recorder{Dir: dir, Every: 200 * time.Millisecond, Reserve: 1,
			Connect: func(context.Context, ...grpc.DialOption) (*etcd.Client, error) {
				client, err := clientv3.New(clientv3.Config{Endpoints: c.etcd.Endpoints(), Logger: c.etcd.GetLogger()})
				return &etcd.Client{Etcd: client}, err
			}})
	}()
	recorded := func() {
		revision := c.revision(t)
		testenv.Eventually(t, patience, "a segment", func() error {
			if r, _, err := history.Newest(dir); err != nil || r.Last < revision {
				return errors.Join(err, fmt.Errorf("it ends at revision %d", r.Last))
			}
			return nil
		})
	}
	recorded()
	base := c.base(t)
	c.apply(t, ns, configMap("a", "early"))
	early := c.revision(t)
	c.apply(t, ns, configMap("a", "late"))
	c.delete(t, ns, "cm/a")
	recorded()
	stop()
	testenv.Check(t, <-stopped)
	c.delete(t, ns, "cm/b")
	catalog := history.Catalog{Bases: []history.Base{base}, Segments: testenv.Must(history.List(dir))}
	withNewer := history.Catalog{Bases: []history.Base{base, c.base(t)}, Segments: catalog.Segments} // than the last segment
	onHosts := func(name string) *Job {
		j := c.job(t, name, ns)
		j.Sources.Recorded = true
		j.Sources.Catalog = func(context.Context) (history.Catalog, []string) { return withNewer, nil }
		j.Sources.Since = func(ctx context.Context, revision int64) ([]Change, error) {
			return changesSince(ctx, c.etcd, revision)
		}
		return j
	}

	j := c.job(t, "cm/a", ns)
	j.Sources.Save, j.At = nil, history.Point{Revision: early}
	j.Sources.InLocation("/backups", catalog)
	if p := plan(t, j); p.Source.Kind != FromBackup || !p.Exact || text(p.Objects[0].body.Object, "data", "v") != "early" {
		t.Errorf("from a location, at revision %d: %v", early, p.Objects[0].body)
	}
	if h := historyOf(t, onHosts("cm/a"), 50); h.Source.Kind != FromHistory || len(h.Entries) != 4 {
		t.Error(h.Text())
	}
	p := undo(t, onHosts("ns/recorded"))
	if says(t, p, map[string]string{"ConfigMap a": Create, "ConfigMap b": Create}); p.Source.Kind != FromHistory || !p.Exact {
		t.Errorf("the source is %s", p.Source.Name)
	}
	c.expect(t, "cm/a", ns, "data.v", "late")
}

func testCompacted(t *testing.T, c *cluster) {
	const ns = "compacted"
	c.namespace(t, ns, configMap("a", "in the snapshot"))
	base := c.base(t)
	c.apply(t, ns, configMap("a", "latest"))
	c.delete(t, ns, "cm/a")
	dry := c.job(t, "cm/a", ns)
	first := plan(t, dry)
	if first.Source.Kind != FromCurrent {
		t.Errorf("the source is %s", first.Source.Name)
	}
	dry.Sources.Close()
	c.apply(t, ns, configMap("b", "1"))
	testenv.Must(c.etcd.Compact(t.Context(), c.revision(t), clientv3.WithCompactPhysical()))
	later := func() *Job {
		j := c.job(t, "cm/a", ns)
		j.Sources.Catalog = func(context.Context) (history.Catalog, []string) {
			return history.Catalog{Bases: []history.Base{base}}, nil
		}
		return j
	}

	j := later()
	p := plan(t, j)
	if shown := p.Text(base.Time.Add(3 * time.Hour)); p.Exact || !strings.Contains(shown, "cp1:base.db") || !strings.Contains(shown, "(3h") ||
		!strings.Contains(shown, "WARNING") || text(p.Objects[0].body.Object, "data", "v") != "in the snapshot" {
		t.Errorf("from the newest snapshot:\n%s", shown)
	}
	if j.Sources.Close(); len(j.Sources.saved()) > 0 {
		t.Error("a snapshot without the deletion was kept")
	}
	j = later() // as in the commands that a plan suggests
	j.Sources.SavedDir, j.At.Revision = dry.Sources.SavedDir, first.Revision
	if p := plan(t, j); text(p.Objects[0].body.Object, "data", "v") != "latest" {
		t.Errorf("with --at, the snapshot of the dry run was not used, but %s", p.Source.Name)
	}
	j = later()
	j.Sources.SavedDir = dry.Sources.SavedDir
	if p := undo(t, j); !p.Exact {
		t.Errorf("the snapshot of the dry run was not used, but %s", p.Source.Name)
	}
	c.expect(t, "cm/a", ns, "data.v", "latest")
	j = c.job(t, "ns/default", "")
	_, other, _ := c.scratch(t.Context())
	j.Sources.File = SnapshotFile("other.db", filepath.Join(t.TempDir(), "other.db"), time.Now())
	testenv.Check(t, (&cluster{etcd: other.(*clientv3.Client)}).save(t.Context(), j.Sources.File.file))
	if _, err := tryPlan(t, j); err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Errorf("a snapshot of another cluster: %v", err)
	}
	if p := plan(t, c.job(t, "cm/b", ns)); p.Source != nil || p.Changes() {
		t.Error("there is a plan for an object that was not deleted")
	}
}

// BenchmarkUndo brings back a namespace of 1,000 objects. It includes taking the snapshot and starting the temporary API server.
func BenchmarkUndo(b *testing.B) {
	c := startCluster(b)
	var manifests []string
	for n := range 250 {
		name := fmt.Sprint("app-", n)
		manifests = append(manifests, configMap(name, strings.Repeat("x", 1000)), service(name, "ports: [{port: 80}]"),
			strings.Replace(password, "name: password", "name: "+name, 1),
			strings.NewReplacer("web", name, "replicas: 2", "replicas: 0").Replace(web))
	}
	c.namespace(b, "large", join(manifests...))
	for b.Loop() {
		b.StopTimer()
		c.delete(b, "", "ns/large")
		c.await(b, "ns/large", "", false)
		j := c.job(b, "ns/large", "")
		j.Scratch, _ = newScratch(b)
		b.StartTimer()
		p := testenv.Must(j.Plan(b.Context()))
		testenv.Check(b, p.Apply(b.Context(), Progress{Say: func(string, ...any) {}, Step: progress(b).Step}))
		b.ReportMetric(float64(len(lists.Where(p.Objects, func(i *Item) bool { return i.created }))), "objects")
	}
}
