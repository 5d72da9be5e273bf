package step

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
	"quorate.dev/quorate/internal/util/testenv"
)

// A real etcd panics on a torn database. Its message is recognized, and a recovery from that data fails instead of hanging.
func TestRecoveryFromATornDatabase(t *testing.T) {
	t.Parallel()
	dir, at, versions := t.TempDir(), layout.Systemd(), artifacttest.Versions(t)
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		testenv.Check(t, os.Symlink(artifacttest.Binary(t, versions, name), filepath.Join(dir, name)))
	}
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

	shared, err := pki.NewShared(pki.Options{})
	testenv.Check(t, err)
	testenv.Check(t, os.WriteFile(dir+"/crt", shared.CA.Cert, 0o600), os.WriteFile(dir+"/key", shared.CA.Key, 0o600))
	vars := strings.ReplaceAll("AT_BIN=@ AT_ETCD_DATA=@/data AT_RESTORE=@/copy.db AT_MANIFESTS=@ AT_ETCD_CA_CERT=@/crt CLIENT_CERT=@/crt "+
		"CLIENT_KEY=@/key SERVER_CERT=@/crt SERVER_KEY=@/key PEER_CERT=@/crt PEER_KEY=@/key\nsystemctl() { echo inactive; }\n", "@", dir)
	stage := exec.CommandContext(ctx, "sh", "-s", "--", "stage", "id", "cp1", "https://192.0.2.1:2380", "token", "1")
	stage.Stdin, stage.WaitDelay = strings.NewReader(recoverVerbs(at, vars+recoverScript)), time.Second
	if out, err := stage.CombinedOutput(); err == nil || !strings.Contains(string(out), "database is damaged") {
		t.Errorf("%v: %s", err, out)
	}
}
