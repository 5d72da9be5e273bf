package history_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/util/testenv"
)

// TestMain lets tests run the recorder as a process of its own.
func TestMain(m *testing.M) {
	dir := os.Getenv("HISTORY_TEST_DIR")
	if dir == "" {
		os.Exit(m.Run())
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	history.LimitMemory()
	config := recorderOf(dir, os.Getenv("HISTORY_TEST_ETCD"))
	if every, err := time.ParseDuration(os.Getenv("HISTORY_TEST_EVERY")); err == nil { // and segments of full size
		config.Every, config.SegmentBytes = every, 0
	}
	config.Say = func(line string) { fmt.Println(line) }
	if err := history.Record(ctx, config); err != nil {
		panic(err)
	}
}

// patience is the time limit of every wait.
const patience = 2 * time.Minute

func dial(url string, options ...grpc.DialOption) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop(), DialOptions: append(options,
		grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: 20 * time.Second,
			Backoff: backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1, MaxDelay: 20 * time.Millisecond}}))})
}

func recorderOf(dir, url string) history.Recorder {
	return history.Recorder{Dir: dir, Every: 60 * time.Millisecond, SegmentBytes: 256 << 10, Reserve: 1,
		Connect: func(_ context.Context, options ...grpc.DialOption) (*etcd.Client, error) {
			c, err := dial(url, options...)
			return &etcd.Client{Etcd: c}, err
		}}
}

// process is a child that ends with the test.
type process struct {
	t   testing.TB
	cmd *exec.Cmd
}

func spawn(t testing.TB, cmd *exec.Cmd) process {
	t.Helper()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	testenv.Start(t, cmd)
	return process{t, cmd}
}

func (p process) kill() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
}

func spawnRecorder(t testing.TB, dir, url string, env ...string) process {
	cmd := exec.Command(testenv.Must(os.Executable()))
	cmd.Env = append(env, "HISTORY_TEST_DIR="+dir, "HISTORY_TEST_ETCD="+url)
	return spawn(t, cmd)
}

// running is a recorder in the test's own process.
type running struct {
	stop   func()
	status atomic.Pointer[history.Status]
	bases  atomic.Int32 // how often it asked for one
}

func record(t testing.TB, config history.Recorder) *running {
	ctx, cancel := context.WithCancel(t.Context())
	r, done := &running{}, make(chan error, 1)
	r.status.Store(&history.Status{})
	config.Report = func(s history.Status) { r.status.Store(&s) }
	config.NeedBase = func(int64) { r.bases.Add(1) }
	config.Say = func(line string) { t.Log(line) }
	go func() { done <- history.Record(ctx, config) }()
	r.stop = sync.OnceFunc(func() { cancel(); testenv.Check(t, <-done) })
	t.Cleanup(r.stop)
	return r
}

// caughtUp waits until a directory holds every change made so far, and returns the last revision.
func caughtUp(t testing.TB, dir string) (last int64) {
	t.Helper()
	now := time.Now()
	testenv.Until(t, patience, "the recorder", func() bool {
		r, _, err := history.Newest(dir)
		testenv.Check(t, err)
		last = r.Last
		return r.To.After(now)
	})
	return last
}

// member is a real etcd on loopback.
type member struct {
	*clientv3.Client
	process
	version              artifact.Versions
	name, dir, url, peer string
	flags                []string
}

var addresses atomic.Int32

func newMember(t testing.TB, version artifact.Versions) *member {
	n := addresses.Add(1)
	address := fmt.Sprintf("127.%d.%d.%d", 192+os.Getpid()/250%60, os.Getpid()%250, n%250+1)
	m := &member{version: version, name: fmt.Sprint("m", n), dir: filepath.Join(t.TempDir(), "data"), process: process{t: t},
		url: "http://" + net.JoinHostPort(address, "23790"), peer: "http://" + net.JoinHostPort(address, "23800"),
		flags: []string{"--heartbeat-interval=10", "--election-timeout=100"}}
	if !slices.Contains(artifacttest.OldEtcd, version) {
		m.flags = append(m.flags, "--unsafe-no-fsync", "--log-level=warn")
	}
	m.Client = testenv.Must(dial(m.url))
	t.Cleanup(func() { m.Close() })
	return m
}

func newest(t testing.TB) artifact.Versions {
	all := artifacttest.EtcdMinors(t)
	return all[len(all)-1]
}

func startEtcd(t testing.TB) *member { return newMember(t, newest(t)).start().ready() }

func (m *member) identity(others ...*member) []string {
	cluster := m.name + "=" + m.peer
	for _, o := range others {
		if o != m {
			cluster += "," + o.name + "=" + o.peer
		}
	}
	return []string{"--name=" + m.name, "--data-dir=" + m.dir, "--initial-cluster=" + cluster, "--initial-advertise-peer-urls=" + m.peer}
}

func (m *member) start(others ...*member) *member {
	m.process = spawn(m.t, exec.Command(artifacttest.Binary(m.t, m.version, "etcd"), slices.Concat(m.identity(others...), m.flags,
		[]string{"--listen-peer-urls=" + m.peer, "--listen-client-urls=" + m.url, "--advertise-client-urls=" + m.url})...))
	return m
}

func (m *member) ready() *member {
	testenv.Until(m.t, patience, "etcd", func() bool {
		ctx, cancel := context.WithTimeout(m.t.Context(), time.Second)
		defer cancel()
		_, err := m.Get(ctx, "ready")
		return err == nil
	})
	return m
}

// restore replaces the stopped member's data with a snapshot, and starts it.
func (m *member) restore(file string, flags ...string) *member {
	m.t.Helper()
	testenv.Check(m.t, os.RemoveAll(m.dir))
	testenv.Run(m.t, exec.Command(artifacttest.Binary(m.t, m.version, "etcdutl"),
		slices.Concat([]string{"snapshot", "restore", file}, m.identity(), flags)...))
	return m.start().ready()
}

func (m *member) put(key, value string, options ...clientv3.OpOption) int64 {
	return testenv.Must(m.Put(m.t.Context(), key, value, options...)).Header.Revision
}

// base takes a snapshot.
func (m *member) base() history.Base {
	f := testenv.Must(os.CreateTemp(m.t.TempDir(), "*.db"))
	from := testenv.Must(m.Snapshot(m.t.Context()))
	defer from.Close()
	testenv.Must(io.Copy(f, from))
	testenv.Check(m.t, f.Close())
	db := testenv.Must(etcd.OpenDatabase(f.Name()))
	defer db.Close()
	return history.Base{Name: f.Name(), Revision: db.Revision, Time: time.Now(),
		Open: func(context.Context, string) (string, error) { return f.Name(), nil }}
}

func describe(kv *mvccpb.KeyValue) string {
	return fmt.Sprintf("%q created %d modified %d version %d lease %d value %.8x", kv.Key, kv.CreateRevision, kv.ModRevision, kv.Version,
		kv.Lease, sha256.Sum256(kv.Value))
}

// state is what etcd itself has at a revision (0: now).
func (m *member) state(revision int64) (all []string) {
	for _, kv := range testenv.Must(m.Get(m.t.Context(), "\x00", clientv3.WithFromKey(), clientv3.WithRev(revision))).Kvs {
		all = append(all, describe(kv))
	}
	slices.Sort(all)
	return all
}

// lasting removes the keys that a replay is documented to drop.
func lasting(state []string) []string {
	return slices.DeleteFunc(state, func(line string) bool {
		return strings.HasPrefix(line, `"/quorate/keep/`) || !strings.Contains(line, " lease 0 ") &&
			(strings.HasPrefix(line, `"/registry/events/`) || strings.HasPrefix(line, `"/registry/masterleases/`))
	})
}

func fileState(file string) (all []string) {
	db := testenv.Must(etcd.OpenDatabase(file))
	defer db.Close()
	testenv.Must(0, db.Live("", func(kv *mvccpb.KeyValue) error { all = append(all, describe(kv)); return nil }))
	slices.Sort(all)
	return all
}

func same(t testing.TB, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("%s has\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func catalogOf(bases []history.Base, dirs ...string) history.Catalog {
	c := history.Catalog{Bases: bases}
	for _, dir := range dirs {
		c.Segments = append(c.Segments, testenv.Must(history.List(dir))...)
	}
	return c
}

func replay(t testing.TB, c history.Catalog, at history.Point) (string, history.Result, error) {
	p, err := c.Choose(t.Context(), at)
	if err != nil {
		return "", history.Result{}, err
	}
	file := filepath.Join(t.TempDir(), "replay.db")
	result, err := history.Replay(t.Context(), p, file)
	return file, result, err
}

func replayed(t testing.TB, c history.Catalog, at history.Point) string {
	t.Helper()
	file, _, err := replay(t, c, at)
	testenv.Check(t, err)
	return file
}

func refused(t testing.TB, c history.Catalog, at history.Point, why string) {
	t.Helper()
	if _, _, err := replay(t, c, at); err == nil || !strings.Contains(err.Error(), why) {
		t.Fatalf("replay to %s: got %v, want an error with %q", at, err, why)
	}
}
