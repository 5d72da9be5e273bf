package recovery

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/testenv"
)

// A real etcd panics on a torn database. Its message is recognized, and a recovery from that data fails instead of hanging.
func TestRecoveryFromATornDatabase(t *testing.T) {
	t.Parallel()
	dir := withEtcd(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	server := func() *exec.Cmd {
		cmd := exec.CommandContext(ctx, dir+"/etcd", "--data-dir=data", "--listen-client-urls=unix://client:0",
			"--advertise-client-urls=unix://client:0", "--listen-peer-urls=unix://peer:0")
		cmd.Dir = dir
		return cmd
	}
	first := server()
	testenv.Check(t, first.Start())
	put := exec.CommandContext(ctx, dir+"/etcdctl", "--endpoints=unix://client:0", "--dial-timeout=1m", "--command-timeout=1m",
		"put", "a", "b")
	put.Dir = dir
	testenv.Check(t, put.Run(), first.Process.Signal(os.Interrupt))
	first.Wait()
	db, err := os.OpenFile(dir+"/data/member/snap/db", os.O_WRONLY, 0)
	testenv.Check(t, err)
	_, err = db.WriteAt(bytes.Repeat([]byte("torn"), 1<<16), 2*int64(os.Getpagesize()))
	testenv.Check(t, err, db.Close())
	if log, _ := server().CombinedOutput(); etcd.Damage(string(log)) == "" {
		t.Errorf("no damage is recognized in:\n%s", log)
	}

	if out, err := stageFrom(ctx, t, dir); err == nil || !strings.Contains(out, "database is damaged") {
		t.Errorf("%v: %s", err, out)
	}
}

// A binary that does not run is named. Otherwise the data would be called damaged, or be recovered without its write-ahead log.
func TestRecoveryWithABrokenBinary(t *testing.T) {
	t.Parallel()
	for _, name := range goal.EtcdBinaries {
		dir := withEtcd(t)
		testenv.Check(t, os.Remove(filepath.Join(dir, name)))
		testenv.WriteFile(t, filepath.Join(dir, name), "#!/bin/sh\nexit 139", 0o755)
		if out, err := stageFrom(t.Context(), t, dir); err == nil || !strings.Contains(out, "/"+name+" does not run (exit status 139);") {
			t.Errorf("%s: %v: %s", name, err, out)
		}
	}
}

// withEtcd returns a directory with links to etcd's binaries.
func withEtcd(t *testing.T) string {
	dir := t.TempDir()
	for _, name := range goal.EtcdBinaries {
		testenv.Check(t, os.Symlink(artifacttest.Binary(t, artifacttest.Versions(t), name), filepath.Join(dir, name)))
	}
	return dir
}

// stageFrom runs the stage command of recover.sh on the data and with the binaries in dir.
func stageFrom(ctx context.Context, t *testing.T, dir string) (string, error) {
	shared, err := pki.NewShared(pki.Options{})
	testenv.Check(t, err)
	testenv.Check(t, os.WriteFile(dir+"/crt", shared.CA.Cert, 0o600), os.WriteFile(dir+"/key", shared.CA.Key, 0o600))
	vars := strings.ReplaceAll("AT_BIN=@ AT_ETCD_DATA=@/data AT_RESTORE=@/copy.db AT_MANIFESTS=@ AT_ETCD_CA_CERT=@/crt CLIENT_CERT=@/crt "+
		"CLIENT_KEY=@/key SERVER_CERT=@/crt SERVER_KEY=@/key PEER_CERT=@/crt PEER_KEY=@/key\nsystemctl() { echo inactive; }\n", "@", dir)
	stage := exec.CommandContext(ctx, "sh", "-s", "--", "stage", "id", "cp1", "https://192.0.2.1:2380", "token", "1")
	stage.Stdin, stage.WaitDelay = strings.NewReader(recoverVerbs(layout.Systemd(), vars+recoverScript)), time.Second
	out, err := stage.CombinedOutput()
	return string(out), err
}
