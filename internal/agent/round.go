package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/util/filelock"
	"quorate.dev/quorate/internal/util/localfile"
)

const (
	deedsKept = 20
)

// errBusy means that another process holds a lock. The task that needs it is left for a later run.
var errBusy = errors.New("another quorate run is active on this host")

// round is one run of the timer.
type round struct {
	Config
	at      layout.Layout
	now     time.Time
	say     func(string)
	shared  pki.Shared // set on control plane nodes
	uploads uploads
	report  Report
	metrics metrics

	forced bool          // a backup is due, whatever the schedule
	keys   *files.Bundle // those that snapshots are compared with, on a control plane node
	made   Backup
}

// Run performs the tasks that are due on this host, and calls say for each action. A failed task is recorded in the report's problems and
// does not stop the others. If the host has no configuration, the error wraps fs.ErrNotExist.
func Run(ctx context.Context, at layout.Layout, now time.Time, say func(string)) (Report, error) {
	r, err := load(at, now, say)
	if err != nil {
		return Report{}, err
	}
	err = r.run(ctx)
	return r.report, err
}

func (r *round) run(ctx context.Context) error {
	alone, err := r.lock("keep.lock")
	if err != nil {
		return err
	}
	defer filelock.Release(alone)
	_ = readJSON(r.at.Own.Keep.Report, &r.report) // if missing, the newest snapshot is uploaded again
	r.readUploads()
	r.report.Problems = []string{}
	r.report.BackupProblems = []string{}
	r.watchClock()
	errStorage := r.checkStorage()
	if !r.ControlPlane || r.tryBackup("read the cluster's keys", r.readKeys()) {
		r.certificates(ctx)
		if r.ControlPlane {
			r.try("query its API server", r.serveNodes(ctx))
			for _, at := range r.Apart {
				r.try("check for certificate requests from etcd at "+at, r.serveMember(ctx, at))
			}
		}
		if r.Member != "" {
			r.try("query its etcd member", r.etcd(ctx))
		}
		r.backUp(ctx, errStorage)
		if r.Member != "" {
			r.try("prune its snapshots", r.shelve(ctx))
		}
	}
	r.measureHistory()
	r.publish()
	return nil
}

// load reads the configuration that apply has written.
func load(at layout.Layout, now time.Time, say func(string)) (*round, error) {
	r := &round{at: at, now: now, say: say, metrics: metrics{}, report: Report{Did: []Action{}}}
	if err := readJSON(at.Own.Keep.Config, &r.Config); err != nil {
		return nil, fmt.Errorf("read %s: %w", at.Own.Keep.Config, err)
	}
	r.at.PKI, r.at.Kubelet.ClientPEM, r.at.Etcd.Data = r.PKI, r.KubeletClient, r.EtcdData
	return r, nil
}

func readJSON(path string, v any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

func writeJSON(path string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return localfile.Replace(path, text, 0o600)
}

// try records err as a problem, unless it is nil or errBusy. It reports whether err is nil.
func (r *round) try(what string, err error) bool {
	if err != nil && !errors.Is(err, errBusy) {
		r.report.Problems = append(r.report.Problems, fmt.Sprintf("could not %s: %v", what, err))
	}
	return err == nil
}

// tryBackup is try for a task whose failure means that there is no new backup.
func (r *round) tryBackup(what string, err error) bool {
	before := len(r.report.Problems)
	ok := r.try(what, err)
	r.report.BackupProblems = append(r.report.BackupProblems, r.report.Problems[before:]...)
	return ok
}

func (r *round) did(format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	r.say(what)
	all := append(r.report.Did, Action{r.now.UTC().Truncate(time.Second), what})
	r.report.Did = all[max(0, len(all)-deedsKept):]
}

func (r *round) readKeys() (err error) {
	at := r.at.PKI
	if r.shared, err = pki.ReadKeyless(os.ReadFile, at); err == nil && r.shared.CA.Missing != "" {
		read := func(path string) []byte { text, _ := os.ReadFile(path); return text } // AdminClient reports it if none is usable
		r.shared = r.shared.WithAdmin(r.now, read(at.ConfFile("admin")), append(read(at.APIClient.Cert), read(at.APIClient.Key)...),
			read(layout.RootKubeconfig))
	}
	return err
}

// publish writes the metrics and the report.
func (r *round) publish() {
	r.report.At = r.now.UTC().Truncate(time.Second)
	r.metrics.set(lastRound, r.now.Unix())
	if r.Member != "" || r.Keep.Backup != nil {
		r.metrics.set(backupFails, int64(len(r.report.BackupFailures())))
	}
	r.metrics.set(problems, int64(len(r.report.Problems)))
	put := func(path string, text []byte, mode os.FileMode) {
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = localfile.Replace(path, text, mode)
		}
		r.try("write its report and metrics", err)
	}
	text := r.metrics.text(r.Cluster, r.Host)
	put(r.at.Own.Keep.Metrics, text, 0o644)
	if dir := r.Keep.TextfileFolder; dir != "" {
		put(filepath.Join(dir, Textfile), text, 0o644)
	}
	if text, err := json.Marshal(r.report); r.try("write its report and metrics", err) {
		put(r.at.Own.Keep.Report, text, 0o600)
	}
}

// lock acquires a file lock on this host. The caller releases it with filelock.Release.
func (r *round) lock(name string) (*os.File, error) {
	if err := os.MkdirAll(r.at.Own.Run, 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(r.at.Own.Run, name), os.O_CREATE|os.O_WRONLY|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := filelock.Try(f, errBusy); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// changing calls do while holding the host lock that apply uses (see engine/lock.go).
func (r *round) changing(doing string, do func() error) error {
	f, err := r.lock("lock")
	if err != nil {
		return err
	}
	defer filelock.Release(f)
	info, err := json.Marshal(map[string]any{"who": "quorate keep", "doing": doing, "run": "timer", "pid": os.Getpid(), "since": r.now})
	if err == nil {
		err = localfile.Replace(f.Name()+".info", info, 0o600)
	}
	if err != nil {
		return err
	}
	defer os.Remove(f.Name() + ".info")
	return do()
}

// api returns an API client that authenticates as an administrator on a control plane node, and as the node elsewhere.
func (r *round) api() (*kubeapi.Client, error) {
	ca, err := os.ReadFile(r.at.PKI.CA.Cert)
	if err != nil {
		return nil, err
	}
	as := kubeapi.Credentials{CA: ca}
	if r.ControlPlane {
		as.Cert, as.Key, err = pki.AdminClient(r.shared, "quorate-keep", time.Hour, r.now)
	} else {
		as.Cert, err = os.ReadFile(r.at.Kubelet.ClientPEM)
		as.Key = as.Cert
	}
	if err != nil {
		return nil, err
	}
	return kubeapi.Connect(host.Local(r.Host), r.Server, "kubernetes", as)
}
