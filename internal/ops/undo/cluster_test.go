package undo

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/scratch/scratchtest"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/testenv"
)

// AES-GCM authenticates each value's key in etcd.
const encryption = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets, vaults.example.com]
  providers: [{aesgcm: {keys: [{name: one, secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]}}]
`

const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://%s", tls-server-name: rehearsal, certificate-authority: own.pem}}]
users: [{name: u, user: {client-certificate: own.pem, client-key: own.pem}}]
contexts: [{name: c, context: {cluster: c, user: u}}]
current-context: c
`

const definition = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: KINDs.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: KINDs, kind: %s, shortNames: [KIND1]}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

func crd(kind string) string {
	return strings.ReplaceAll(fmt.Sprintf(definition, kind), "KIND", strings.ToLower(kind))
}

// cluster is an etcd, an API server and a controller manager on loopback.
type cluster struct {
	api     *kubeapi.Client
	etcd    *clientv3.Client
	scratch Scratch // shared by the tests; see decoding

	kubeconfig string
	installing sync.Mutex
}

func start(t testing.TB, dir, name string, args ...string) {
	cmd := exec.CommandContext(t.Context(), artifacttest.Binary(t, artifacttest.Versions(t), name), args...)
	cmd.Dir = dir
	testenv.Start(t, cmd)
}

func newScratch(t testing.TB) (Scratch, *scratch.Server) {
	server := testenv.Must(scratch.New())
	t.Cleanup(server.Close)
	binaries := scratchtest.Binaries(t)
	return Storage{Encryption: []byte(encryption)}.Scratch(server, func() ([]artifact.File, error) { return binaries, nil }), server
}

// sharedScratch returns a temporary server that starts only once.
func sharedScratch(t testing.TB) (Scratch, *scratch.Server) {
	serve, server := newScratch(t)
	type started struct {
		api *kubeapi.Client
		kv  clientv3.KV
		err error
	}
	once := sync.OnceValue(func() (s started) { s.api, s.kv, s.err = serve(t.Context()); return s })
	return func(context.Context) (*kubeapi.Client, clientv3.KV, error) { s := once(); return s.api, s.kv, s.err }, server
}

func startCluster(t testing.TB) *cluster {
	testenv.Slow(t, "starts a control plane")
	shared, server := sharedScratch(t)
	c := &cluster{scratch: shared}
	go shared(t.Context())
	dir := testenv.Must(os.MkdirTemp("", "undo")) // short enough for a socket
	t.Cleanup(func() { os.RemoveAll(dir) })
	var own, tokens []byte // the cluster borrows the temporary server's self-signed certificate
	testenv.Eventually(t, patience, "a certificate", func() (err error) {
		if _, err = os.Stat(filepath.Join(server.Dir, "egress.yaml")); err == nil {
			own, _ = os.ReadFile(filepath.Join(server.Dir, "own.pem"))
			if tokens, _ = os.ReadFile(filepath.Join(server.Dir, "tokens.pem")); len(own) == 0 || len(tokens) == 0 {
				err = fs.ErrNotExist
			}
		}
		return err
	})
	address := testenv.FreeAddress(t)
	c.kubeconfig = filepath.Join(dir, "kubeconfig")
	for name, text := range map[string]string{"own.pem": string(own), "tokens.pem": string(tokens), "encryption.yaml": encryption,
		"kubeconfig": fmt.Sprintf(kubeconfig, address)} {
		testenv.Check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	start(t, dir, "etcd", "--unsafe-no-fsync", "--listen-client-urls=unix://client:0", "--advertise-client-urls=unix://client:0",
		"--listen-peer-urls=unix://peer:0")
	start(t, dir, "kube-apiserver", "--etcd-servers=unix://client:0", "--bind-address=127.0.0.1", fmt.Sprint("--secure-port=", address.Port),
		"--advertise-address=10.96.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/16",
		"--tls-cert-file=own.pem", "--tls-private-key-file=own.pem", "--client-ca-file=own.pem", "--service-account-issuer=test",
		"--service-account-key-file=tokens.pem", "--service-account-signing-key-file=tokens.pem", "--encryption-provider-config=encryption.yaml")
	c.api = testenv.Must(kubeapi.Connect(host.Local("this machine"), address.String(), "rehearsal",
		kubeapi.Credentials{CA: own, Cert: own, Key: own}))
	c.etcd = testenv.Must(clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + dir + "/client:0"}, Logger: zap.NewNop()}))
	t.Cleanup(func() { c.etcd.Close() })
	testenv.Eventually(t, patience, "the API server is ready", func() error {
		_, err := c.api.Raw(t.Context(), "/readyz", nil)
		return err
	})
	c.apply(t, "", crd("Database")+"---\n"+crd("Vault")) // before the garbage collector looks for kinds
	start(t, dir, "kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--service-account-private-key-file=tokens.pem",
		"--kube-api-qps=1000", "--kube-api-burst=1000", "--pvclaimbinder-sync-period=1s")
	c.await(t, "sa/default", "default", true)
	return c
}

// patience is the time limit of every wait.
const patience = 3 * time.Minute

// anotherCommand is a pause that separates two commands, although times from a snapshot are estimates.
const anotherCommand = sameCommand + 7*time.Second

func (c *cluster) kinds(t testing.TB) *Kinds { return testenv.Must(Discover(t.Context(), c.api, "")) }

// path returns that of KIND/NAME, or of a collection if the name is empty.
func (c *cluster) path(t testing.TB, name, namespace string) (path string) {
	t.Helper()
	kind, name, _ := strings.Cut(name, "/")
	testenv.Eventually(t, patience, "the kind "+kind, func() error {
		kinds := c.kinds(t)
		r, err := kinds.Resolve(kind, name, namespace)
		is, _ := kinds.of(r.resource)
		path = strings.TrimSuffix(r.path(is.version), "/")
		return err
	})
	return path
}

// apply applies manifests with server-side apply, as the field manager helm. It does not force conflicts.
func (c *cluster) apply(t testing.TB, namespace, manifests string) {
	t.Helper()
	for manifest := range strings.SplitSeq(manifests, "---\n") {
		var o object
		testenv.Check(t, yaml.Unmarshal([]byte(manifest), &o.Object))
		testenv.Check(t, c.api.Rest.Patch(types.ApplyPatchType).AbsPath(c.path(t, o.GetKind()+"/"+o.GetName(), namespace)).
			Param("fieldManager", "helm").Body(testenv.Must(json.Marshal(o.Object))).Do(t.Context()).Error())
	}
}

func (c *cluster) namespace(t testing.TB, name, manifests string) {
	t.Helper()
	c.apply(t, "", "{apiVersion: v1, kind: Namespace, metadata: {name: "+name+", labels: {team: a}}}")
	c.await(t, "sa/default", name, true)
	c.apply(t, name, manifests)
}

func (c *cluster) patch(t testing.TB, name, namespace, patch string) {
	t.Helper()
	var body map[string]any
	testenv.Check(t, yaml.Unmarshal([]byte(patch), &body))
	testenv.Check(t, c.api.MergePatch(t.Context(), c.path(t, name, namespace), body))
}

func (c *cluster) delete(t testing.TB, namespace string, names ...string) {
	t.Helper()
	for _, name := range names {
		testenv.Check(t, c.api.Rest.Delete().AbsPath(c.path(t, name, namespace)).Param("propagationPolicy", "Background").Do(t.Context()).Error())
	}
}

// get returns nil for an object that does not exist.
func (c *cluster) get(t testing.TB, name, namespace string) *object {
	t.Helper()
	o, err := c.api.Object(t.Context(), c.path(t, name, namespace))
	if !errors.Is(err, fs.ErrNotExist) {
		testenv.Check(t, err)
	}
	return o
}

// value returns a field, given as a.b.c, as text.
func (c *cluster) value(t testing.TB, name, namespace, path string) string {
	t.Helper()
	o := c.get(t, name, namespace)
	if o == nil {
		return "no such object"
	}
	return fmt.Sprint(field(o.Object, strings.Split(path, ".")...))
}

// expect waits until a field has a value.
func (c *cluster) expect(t testing.TB, name, namespace, path, want string) {
	t.Helper()
	testenv.Eventually(t, patience, name+" "+path, func() error {
		if got := c.value(t, name, namespace, path); got != want {
			return fmt.Errorf("it is %s, want %s", got, want)
		}
		return nil
	})
}

func (c *cluster) await(t testing.TB, name, namespace string, exists bool) {
	t.Helper()
	testenv.Eventually(t, patience, name, func() error {
		if (c.get(t, name, namespace) != nil) != exists {
			return fmt.Errorf("exists: %v", !exists)
		}
		return nil
	})
}

func (c *cluster) save(ctx context.Context, file string) error {
	stream, err := c.etcd.SnapshotWithVersion(ctx)
	if err != nil {
		return err
	}
	defer stream.Snapshot.Close()
	return etcd.WriteNew(file, func(f *os.File) error { _, err := f.ReadFrom(stream.Snapshot); return err })
}

func (c *cluster) revision(t testing.TB) int64 {
	return testenv.Must(c.etcd.Get(t.Context(), "/")).Header.Revision
}

// job is one run of a command in a cluster that has neither recorded history nor snapshots.
func (c *cluster) job(t testing.TB, name, namespace string) *Job {
	kind, name, err := SplitArgs([]string{name})
	testenv.Check(t, err)
	j := &Job{Options: Options{Timeout: 2 * time.Minute, Command: "quorate undo"}, Live: c.api, Kinds: c.kinds(t), Scratch: c.scratch,
		Sources: &Sources{Save: c.save, SavedDir: t.TempDir(), TempDir: t.TempDir(), Say: func(string, ...any) {}}}
	j.Target = testenv.Must(j.Kinds.Resolve(kind, name, namespace))
	return j
}

// decoding gives the shared temporary etcd to one job at a time, as a command has its own. A job for a cluster-scoped object writes the
// Secrets of all namespaces there, and another job would read those back in place of the versions that it wrote.
var decoding sync.Mutex

func tryPlan(t testing.TB, j *Job) (*Plan, error) {
	decoding.Lock()
	defer decoding.Unlock()
	return j.Plan(t.Context())
}

func historyOf(t testing.TB, j *Job, limit int) *History {
	decoding.Lock()
	defer decoding.Unlock()
	return testenv.Must(j.History(t.Context(), limit))
}

func plan(t testing.TB, j *Job) *Plan {
	t.Helper()
	p, err := tryPlan(t, j)
	testenv.Check(t, err)
	t.Log(p.Text(time.Now()))
	return p
}

func progress(t testing.TB) Progress {
	return Progress{Say: t.Logf, Step: func(_, _ string, do func() error) error { return do() }}
}

func undo(t testing.TB, j *Job) *Plan {
	t.Helper()
	p := plan(t, j)
	testenv.Check(t, p.Apply(t.Context(), progress(t)))
	return p
}

// undoInterrupted kills each run when it has created one more tier, until a run finishes.
func undoInterrupted(t testing.TB, job func() *Job) {
	t.Helper()
	for runs := 1; ; runs++ {
		ctx, kill := context.WithCancel(t.Context())
		err := plan(t, job()).Apply(ctx, Progress{Say: func(string, ...any) { kill() }, Step: progress(t).Step})
		if kill(); err == nil && runs > 1 {
			return
		} else if !errors.Is(err, context.Canceled) || runs > 20 {
			t.Fatalf("run %d: %v", runs, err)
		}
	}
}

// anyway returns the job for the command that a plan suggests for an object.
func (c *cluster) anyway(t testing.TB, p *Plan, name string) *Job {
	t.Helper()
	i, _ := lists.Find(p.Objects, func(i *Item) bool { return i.Kind+" "+i.Name == name })
	_, args, _ := strings.Cut(strings.Join(i.Notes, " "), p.job.Command)
	j := c.job(t, p.job.Target.resource.String()+"/"+p.job.Target.Name, p.job.Target.Namespace)
	flags := flag.NewFlagSet(name, flag.ContinueOnError)
	flags.Int64Var(&j.At.Revision, "at", 0, "")
	flags.BoolVar(&j.EmptyVolumes, "empty-volumes", false, "")
	include := flags.String("include", "", "")
	testenv.Check(t, flags.Parse(strings.Fields(args)))
	kind, name, _ := strings.Cut(*include, "/")
	j.Include = []Ref{testenv.Must(j.Kinds.Resolve(kind, name, ""))}
	return j
}

// says checks the plan for objects, given as "KIND NAME", each with its action and a part of its notes.
func says(t testing.TB, p *Plan, want map[string]string) {
	t.Helper()
	for name, want := range want {
		action, note, _ := strings.Cut(want, ": ")
		i, found := lists.Find(p.Objects, func(i *Item) bool { return i.Kind+" "+i.Name == name })
		if !found {
			i = &Item{Action: "absent"}
		}
		if i.Action != action || !strings.Contains(strings.Join(i.Notes, "\n"), note) {
			t.Errorf("%s: %s %q, want %s", name, i.Action, i.Notes, want)
		}
	}
}
