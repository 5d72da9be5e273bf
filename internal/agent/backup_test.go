package agent

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/s3"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestWhenASnapshotIsTakenEarly(t *testing.T) {
	r := newRound(t)
	r.Keep = spec.Keep{Snapshots: spec.Snapshots{EveryHours: 6}, Backup: &spec.Backup{Directory: "/b", Recipients: []string{"a"}}}
	r.Members = []string{"cp1", "cp2"}
	good := last{Host: "cp2", At: r.now.Add(-time.Hour), EtcdCluster: 7, Revision: 100, Target: r.target(), Setup: r.setup(),
		Uploaded: true}
	file := testenv.WriteFile(t, t.TempDir()+"/s.db", "", 0o600)
	for name, c := range map[string]struct {
		change func(*last)
		start  int64 // the first revision of the history
		own    int   // the number of snapshots like the good one on this host
		want   bool
	}{
		"all is well":                   {func(*last) {}, 100, 0, false},
		"after a recovery":              {func(l *last) { l.EtcdCluster = 6 }, 0, 0, true},
		"by an older timer":             {func(l *last) { *l = last{Host: l.Host, At: l.At} }, 0, 0, true},
		"for another location":          {func(l *last) { l.Target = "other" }, 0, 0, true},
		"hosts disagree on that":        {func(l *last) { l.Target = "other" }, 0, 1, false},
		"after an upgrade or a move":    {func(l *last) { l.Setup = "other" }, 0, 0, true},
		"another host is not there yet": {func(l *last) { l.Setup = "other" }, 0, 1, false},
		"being uploaded":                {func(l *last) { l.Uploaded, l.At = false, r.now }, 0, 0, false},
		"never uploaded":                {func(l *last) { l.Uploaded = false }, 0, 0, true},
		"nor was its own":               {func(l *last) { l.Uploaded = false }, 0, 1, false},
		"its host was removed":          {func(l *last) { l.Host = "cp3" }, 0, 0, true},
		"its host was reinstalled":      {func(l *last) { l.Host = r.Host }, 0, 0, true},
		"after a gap":                   {func(*last) {}, 101, 1, true},
		"after many gaps":               {func(*last) {}, 101, mostInInterval, false},
	} {
		l := good
		c.change(&l)
		r.uploads.Snapshots = nil
		for range c.own {
			r.uploads.Snapshots = append(r.uploads.Snapshots, queued{Path: file, Mark: good})
		}
		if r.lacksBase(l, 7, c.start) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
	if r.Keep.Backup = nil; r.lacksBase(last{}, 7, 0) {
		t.Error("the schedule has changed for a file without the new keys")
	}
}

func TestUploadedRangeNeverSpansAGap(t *testing.T) {
	of := func(host string, first, last int64) uploadedRange { return uploadedRange{host, "t", "a1", first, last} }
	for _, c := range [][3]uploadedRange{
		{{}, of("a", 1, 9), of("a", 1, 9)},
		{of("a", 1, 9), of("b", 10, 20), of("b", 1, 20)},
		{of("a", 1, 9), of("a", 11, 20), of("a", 11, 20)},
		{of("a", 11, 20), of("b", 5, 12), of("a", 5, 20)},
		{of("a", 11, 20), of("b", 5, 9), of("a", 11, 20)},
		{{"a", "t", "older", 1, 99}, of("b", 5, 9), of("b", 5, 9)},
		{{"a", "other", "a1", 1, 99}, of("b", 5, 9), of("b", 5, 9)},
	} {
		if got := c[0].with(c[1]); got != c[2] || c[0].covers(c[1]) {
			t.Errorf("%v with %v: %v, covered: %t", c[0], c[1], got, c[0].covers(c[1]))
		}
	}
}

func TestRecorderLag(t *testing.T) {
	now := time.Now()
	ago := func(minutes time.Duration) time.Time { return now.Add(-minutes * time.Minute) }
	for want, r := range map[time.Duration]Recording{
		0:  {Started: now, Status: history.Status{Recorded: ago(60)}},
		5:  {Started: ago(5)},
		10: {Started: ago(20), Status: history.Status{Recorded: ago(10)}},
		60: {Started: now, Status: history.Status{Recorded: ago(60), Problem: "the disk is full"}},
	} {
		if r.At = now; r.RecordLag() != want*time.Minute || r.UploadLag() != 0 {
			t.Errorf("%+v: %s and %s, want %d minutes", r, r.RecordLag(), r.UploadLag(), want)
		}
	}
}

func TestSnapshotCopyTrustsAPrivateCA(t *testing.T) {
	r, dir := newRound(t), t.TempDir()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("ETag", "x") }))
	defer server.Close()
	r.Keep.Snapshots.S3 = &spec.S3{URL: server.URL + "/b", CredentialsFile: testenv.WriteFile(t, dir+"/key", s3.Credentials{ID: "a",
		Secret: "b"}.Text(), 0o600)}
	s := Snapshot{Path: testenv.WriteFile(t, filepath.Join(dir, "s.db"), "x", 0o600)}
	if r.send(t.Context(), s) == nil {
		t.Error("an unknown CA was trusted")
	}
	r.Keep.Snapshots.S3.CAFile = testenv.WriteFile(t, dir+"/ca", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE",
		Bytes: server.Certificate().Raw}), 0o600)
	if err := r.send(t.Context(), s); err != nil {
		t.Error(err)
	}
}

// A node that comes back after a restore has no quorum, so its etcd does not respond.
func TestKeysAreLabelledWithTheLastEtcdCluster(t *testing.T) {
	r, dir := newRound(t), t.TempDir()
	leaf, _ := lists.Find(archivetest.Leaves(t), func(c pki.Cert) bool { return c.Name == pki.EtcdPeer })
	cert, key, err := pki.Issue(r.shared, leaf, r.now)
	testenv.Check(t, err)
	r.Member = testenv.FreeAddress(t).String()
	cmd := exec.CommandContext(t.Context(), artifacttest.Binary(t, artifacttest.Versions(t), "etcd"), "--unsafe-no-fsync",
		"--listen-client-urls=https://"+r.Member, "--advertise-client-urls=https://"+r.Member, "--listen-peer-urls=unix://peer:0",
		"--cert-file="+testenv.WriteFile(t, dir+"/crt", cert, 0o600), "--key-file="+testenv.WriteFile(t, dir+"/key", key, 0o600))
	cmd.Dir = dir
	testenv.Must(0, cmd.Start())
	var seen etcdState
	for end := time.Now().Add(time.Minute); seen.Cluster == 0 && time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		seen = r.etcdState(t.Context())
	}
	testenv.Must(0, cmd.Process.Kill())
	_ = cmd.Wait()
	r.uploads.Keys.Etcd = seen
	testenv.Must(0, writeJSON(dir+"/uploads", r.uploads))
	r.uploads = uploads{}
	testenv.Must(0, readJSON(dir+"/uploads", &r.uploads))
	if got := r.etcdState(t.Context()); seen.Cluster == 0 || seen.Revision != 1 || got != seen {
		t.Errorf("saw %+v, and without etcd %+v", seen, got)
	}
}
