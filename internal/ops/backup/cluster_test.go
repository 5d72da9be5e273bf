package backup_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/backup/archive/archivetest"
	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/backup/store"
	"quorate.dev/quorate/internal/cli"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/testenv"
)

// uploads is what the hosts of a cluster have written, in this order: old keys, a snapshot at revision 2, segments up to revision 6 with
// a snapshot at revision 4 among them, and new keys. Each revision N sets /key to N.
type uploads struct {
	*archivetest.Cluster
	reader          store.Store // the location as the operator sees it
	keys, snapshots []archive.Manifest
	segments        map[int64]archive.Manifest // by their only revision
	at5             time.Time                  // a moment at which revision 5 was current
}

func startEtcd(t testing.TB) func(context.Context, ...grpc.DialOption) (*etcd.Client, error) {
	dir := t.TempDir()
	cmd := exec.CommandContext(t.Context(), artifacttest.Binary(t, artifacttest.Versions(t), "etcd"), "--unsafe-no-fsync",
		"--heartbeat-interval=10", "--election-timeout=100", "--listen-client-urls=unix://client:0", "--advertise-client-urls=unix://client:0",
		"--listen-peer-urls=unix://peer:0", "--initial-advertise-peer-urls=unix://peer:0", "--initial-cluster=default=unix://peer:0")
	cmd.Dir = dir
	testenv.Start(t, cmd)
	for i := 0; i < 3000 && len(testenv.Must(filepath.Glob(dir+"/client:0"))) == 0; i++ {
		time.Sleep(10 * time.Millisecond)
	}
	return func(context.Context, ...grpc.DialOption) (*etcd.Client, error) {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + dir + "/client:0"}, Logger: zap.NewNop()})
		return &etcd.Client{Etcd: c}, err
	}
}

func upload(t *testing.T, to store.Store) *uploads {
	u := &uploads{Cluster: archivetest.New(t, "prod", to), segments: map[int64]archive.Manifest{}}
	connect := startEtcd(t)
	c := testenv.Must(connect(t.Context()))
	defer c.Etcd.Close()
	u.keys = append(u.keys, writeKeys(t, u.Cluster, time.Now(), "# old"))
	testenv.Must(c.Etcd.Put(t.Context(), "/key", "2"))
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	segments, done := make(chan history.Segment), make(chan error)
	go func() {
		done <- history.Record(ctx, history.Recorder{Dir: t.TempDir(), Connect: connect, Every: 20 * time.Millisecond, Reserve: 1,
			Upload: func(ctx context.Context, s history.Segment) error {
				select {
				case segments <- s:
				case <-ctx.Done():
				}
				return nil
			}})
	}()
	defer func() { stop(); <-done }()
	for revision := int64(2); revision <= 6; revision++ {
		if revision > 2 {
			testenv.Must(c.Etcd.Put(ctx, "/key", fmt.Sprint(revision)))
		}
		var s history.Segment
		var id uint64
		for written := time.Now(); s.Last < revision || !s.To.After(written); {
			select {
			case s = <-segments:
			case <-ctx.Done():
				t.Fatal("nothing was recorded")
			}
			m := u.WriteSegment(t, s)
			if id = m.EtcdClusterID; s.First == s.Last { // the others are empty
				u.segments[s.First] = m
			}
		}
		if revision == 5 {
			u.at5 = time.Now()
			time.Sleep(2 * time.Millisecond) // the history counts milliseconds
		}
		if revision == 2 || revision == 4 {
			u.snapshots = append(u.snapshots, u.Write(t, archive.Manifest{Kind: archive.Snapshot, EtcdClusterID: id, Revision: revision,
				Time: time.Now(), Members: []archive.Member{{Name: "cp1", PeerURLs: []string{"https://192.0.2.1:2380"}}}},
				readAll(testenv.Must(c.Etcd.Snapshot(ctx)))))
		}
	}
	u.keys = append(u.keys, writeKeys(t, u.Cluster, time.Now(), "# new"))
	return u
}

func readAll(r io.ReadCloser) []byte {
	defer r.Close()
	return testenv.Must(io.ReadAll(r))
}

func keysTar(c *archivetest.Cluster, clusterFile string) []byte {
	b := files.Collect(c.Keys, layout.Systemd())
	b.ClusterFile, b.Attachments = []byte(clusterFile), map[string][]byte{"backup-s3.key": []byte("key")}
	return testenv.Must(b.Tar(time.Now()))
}

func writeKeys(t *testing.T, c *archivetest.Cluster, at time.Time, clusterFile string) archive.Manifest {
	return c.Write(t, archive.Manifest{Kind: archive.Keys, Time: at}, keysTar(c, clusterFile))
}

func (u *uploads) hash() string { return archive.Hashes(u.Keys.CA.Cert)[0] }

// operator runs commands in an empty directory that has only the private key.
type operator struct {
	t        *testing.T
	location string
	tmp      string
}

func newOperator(t *testing.T, u *uploads, location string) operator {
	o := operator{t, location, t.TempDir()}
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", o.tmp)
	testenv.Must(0, os.WriteFile("backup.key", u.Identity, 0o600))
	return o
}

// run expects an exit code and texts in the output. A command that fails must leave nothing behind, and none may leave temporary files.
func (o operator) run(line string, code int, want ...string) string {
	o.t.Helper()
	verb, flags, _ := strings.Cut(line, " ")
	before := testenv.Must(os.ReadDir("."))
	var out bytes.Buffer
	got := cli.Main(append([]string{"backup", verb, o.location, "-i", "backup.key"}, strings.Fields(flags)...), nil, &out, &out)
	o.t.Logf("%s:\n%s", line, &out)
	if got != code {
		o.t.Errorf("%s: exit code %d, want %d", line, got, code)
	}
	for _, text := range want {
		if !strings.Contains(out.String(), text) {
			o.t.Errorf("%s: the output lacks %q", line, text)
		}
	}
	if len(testenv.Must(os.ReadDir(o.tmp))) > 0 || got != 0 && len(testenv.Must(os.ReadDir("."))) != len(before) {
		o.t.Errorf("%s left files behind", line)
	}
	return out.String()
}

// restores checks the value of /key in the restored snapshot, and that the newest keys came with it.
func (o operator) restores(flags string, revision int, want ...string) {
	o.t.Helper()
	defer os.RemoveAll("out")
	o.run("restore --to-dir out "+flags, 0, want...)
	path := fmt.Sprintf("out/prod-%d.db", revision)
	db, err := etcd.OpenDatabase(path)
	if err != nil {
		o.t.Fatal(err)
	}
	defer db.Close()
	value := ""
	testenv.Must(0, db.Live("/key", func(kv *mvccpb.KeyValue) error { value = string(kv.Value); return nil }))
	keys := testenv.Must(files.ReadFile(path + etcd.KeysSuffix))
	if value != fmt.Sprint(revision) || string(keys.ClusterFile) != "# new" {
		o.t.Errorf("%s: /key is %q, with the keys %q", flags, value, keys.ClusterFile)
	}
	for _, file := range append(testenv.Must(filepath.Glob("out/*")), "out") {
		if testenv.Must(os.Stat(file)).Mode()&0o077 != 0 {
			o.t.Errorf("others can read %s", file)
		}
	}
}
