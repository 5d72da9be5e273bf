package etcd_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/artifact/artifacttest"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/util/testenv"
)

// Damaged snapshots and other files are rejected, both locally and by the script with the real etcdutl.
func TestBrokenSnapshots(t *testing.T) {
	c := newTestCluster(t, 1)
	m := c.start(c.nodes[0], etcd.New, c.nodes[0])
	one := m.client()
	eventually(t, "healthy", one.Health)
	if _, err := one.Etcd.Put(t.Context(), "key", "value"); err != nil {
		t.Fatal(err)
	}
	var good bytes.Buffer
	if _, err := one.Snapshot(t.Context(), &good); err != nil {
		t.Fatal(err)
	}
	live := testenv.ReadFile(t, filepath.Join(c.dir, c.nodes[0].Name, "data/member/snap/db"))
	summed := func(b []byte) []byte {
		sum := sha256.Sum256(b)
		return append(bytes.Clone(b), sum[:]...)
	}
	change := func(f func([]byte) []byte) []byte { return f(bytes.Clone(good.Bytes())) }
	dir := t.TempDir()
	for _, x := range []struct {
		name, problem string
		content       []byte
	}{
		{"good", "", good.Bytes()},
		{"flipped", "does not match its checksum", change(func(b []byte) []byte { b[len(b)/2] ^= 4; return b })},
		{"sum-flipped", "does not match its checksum", change(func(b []byte) []byte { b[len(b)-1] ^= 1; return b })},
		{"cut", "no trailing checksum", change(func(b []byte) []byte { return b[:len(b)-5000] })},
		{"cut-at-a-sector", "does not match its checksum", change(func(b []byte) []byte { return b[:len(b)-4096] })},
		{"empty", "no trailing checksum", nil},
		{"live-database", "no trailing checksum", live},
		{"wrong-file", "no trailing checksum", []byte("apiVersion: v1\n")},
		{"summed-nonsense", "", summed(bytes.Repeat([]byte("nonsense"), 1024))},
		{"summed-half", "", change(func(b []byte) []byte { return summed(b[:8192]) })},
	} {
		file := filepath.Join(dir, x.name+".db")
		testenv.WriteFile(t, file, x.content, 0o600)
		s, err := etcd.CheckSnapshotFile(file)
		if err != nil {
			t.Fatal(err)
		}
		there := script(t, "check", file)
		if len(there) != 1 {
			t.Fatalf("%s: %v", x.name, there)
		}
		for who, problem := range map[string]string{"here": s.Problem, "there": there[0].Problem} {
			if whole := x.name == "good"; whole != (problem == "") || !strings.Contains(problem, x.problem) {
				t.Errorf("%s, %s: %q, want %q", x.name, who, problem, x.problem)
			}
		}
		if x.name == "good" && (there[0].Revision != 2 || there[0].Keys != 1 || there[0].Size != int64(good.Len()) || there[0].WithKeys ||
			time.Since(there[0].Time) > time.Hour) {
			t.Errorf("%+v", there[0])
		}
	}
	if _, err := etcd.CheckSnapshotFile(filepath.Join(dir, "none")); !os.IsNotExist(err) {
		t.Error(err)
	}
	if _, err := etcd.CheckSnapshotFile(dir); err == nil {
		t.Error("a folder is a snapshot")
	}
	if s := script(t, "check", filepath.Join(dir, "none")); len(s) != 1 || !strings.Contains(s[0].Problem, "no such file") {
		t.Error(s)
	}

	testenv.WriteFile(t, filepath.Join(dir, "good.db"+etcd.KeysSuffix), "", 0o600)
	all := script(t, "list", dir, "yes")
	for _, s := range all {
		if good := strings.HasSuffix(s.Path, "/good.db"); good != (s.Problem == "") || good != s.WithKeys || !s.Checked {
			t.Errorf("%+v", s)
		}
	}
	if quick := script(t, "list", dir, "no"); len(all) != 10 || len(quick) != 10 || quick[0].Checked || quick[0].Size == 0 {
		t.Errorf("%d, %+v", len(all), quick)
	}
	if s := script(t, "list", filepath.Join(dir, "none"), "yes"); len(s) != 0 {
		t.Error(s)
	}
}

// script runs the host script locally.
func script(t *testing.T, args ...string) []etcd.Snapshot {
	t.Helper()
	etcdutl := artifacttest.Binary(t, artifacttest.Versions(t), "etcdutl")
	out, err := verb(filepath.Dir(etcdutl), "/none", args...)
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	all, err := etcd.ParseSnapshots(string(out))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// verb runs the script with the binaries in bin and etcd's data in data.
func verb(bin, data string, args ...string) (stdout string, err error) {
	at := layout.Systemd()
	at.Bin, at.Etcd.Data = bin, data
	cmd := exec.Command("sh", append([]string{"-s"}, args...)...)
	cmd.Stdin = strings.NewReader(etcd.SnapshotScript(at))
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		err = errors.New(string(exit.Stderr))
	}
	return string(out), err
}

// Some guides install etcd without etcdutl, and a copy may be damaged. A snapshot is still saved, and its checksum verified.
func TestSaveWithoutEtcdutl(t *testing.T) {
	bin, snaps := t.TempDir(), t.TempDir()
	page := strings.Repeat("x", 512)
	sum := sha256.Sum256([]byte(page))
	for file, text := range map[string]string{"whole": page + string(sum[:]), "etcdctl": "#!/bin/sh\ncase $* in *save*) for f; do :; done; " +
		"cp '" + bin + "/whole' \"$f\" ;; *) echo usage ;; esac\n", "pidof": "#!/bin/sh\nexit 1\n"} {
		testenv.WriteFile(t, filepath.Join(bin, file), text, 0o755)
	}
	t.Setenv("PATH", bin+":/usr/bin:/bin")
	save := func(etcdutl string) {
		out, err := verb(bin, "/none", "save", snaps, "10", "262144")
		if err != nil {
			t.Fatalf("%s etcdutl: %v", etcdutl, err)
		}
		if s, err := etcd.ParseSnapshots(out); err != nil || len(s) != 1 || s[0].Problem != "" ||
			!strings.Contains(s[0].String(), "checksum verified") {
			t.Errorf("%s etcdutl: %+v, %v", etcdutl, s, err)
		}
	}
	save("no")
	testenv.WriteFile(t, filepath.Join(bin, "etcdutl"), "\x7fELF\x00\x00\x00\n", 0o755)
	save("a damaged")
}

// A save that would fill etcd's disk does not start, a failed one leaves nothing behind, and only quorate's own oldest snapshots
// are pruned.
func TestSaveLeavesRoom(t *testing.T) {
	dir := t.TempDir()
	bin, data, snaps := filepath.Join(dir, "bin"), filepath.Join(dir, "etcd"), filepath.Join(dir, "snapshots")
	put := func(file, text string) {
		t.Helper()
		testenv.CreateFile(t, file, text, 0o755)
	}
	db := filepath.Join(data, "member/snap/db")
	put(db, "")
	for i := range 12 {
		put(filepath.Join(snaps, fmt.Sprintf("20261120T0000%02dZ.db", i)), "old")
	}
	put(filepath.Join(snaps, "before-the-upgrade.db"), "a person's own")
	put(filepath.Join(snaps, "20261120T000000Z.db.part"), "of one that was killed")
	there := func() int { all, _ := filepath.Glob(filepath.Join(snaps, "*")); return len(all) }

	// Otherwise the binaries of an etcd running on this machine would be used.
	put(filepath.Join(bin, "etcdutl"), "#!/bin/sh\necho '{\"hash\":1,\"revision\":7}'\n")
	put(filepath.Join(bin, "etcdctl"), "#!/bin/sh\nfor f; do :; done\necho half >\"$f\"; echo more >\"$f.part\"\necho "+
		"'{\"level\":\"info\"}' >&2; echo 'Error: cut off' >&2; exit 1\n")
	if _, err := verb(bin, data, "save", snaps, "10", "262144"); err == nil || strings.TrimSpace(err.Error()) != "cut off" {
		t.Errorf("a save that fails: %v", err)
	}
	if n := there(); n != 13 {
		t.Errorf("%d files after a save that failed, want 13", n)
	}

	if err := os.Truncate(db, 1<<43); err != nil { // a sparse file that no disk has room for
		t.Fatal(err)
	}
	if _, err := verb(bin, data, "save", snaps, "10", "262144"); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("a save that does not fit: %v", err)
	}
	if err := os.Truncate(db, 0); err != nil {
		t.Fatal(err)
	}

	page := strings.Repeat("x", 512)
	sum := sha256.Sum256([]byte(page))
	put(filepath.Join(dir, "whole"), page+string(sum[:]))
	put(filepath.Join(bin, "etcdctl"), "#!/bin/sh\nfor f; do :; done\ncp '"+dir+"/whole' \"$f\"\n")
	for range 2 { // within one second, too
		out, err := verb(bin, data, "save", snaps, "10", "262144")
		if err != nil {
			t.Fatal(err)
		}
		if s, err := etcd.ParseSnapshots(out); err != nil || len(s) != 1 || s[0].Revision != 7 || s[0].Size != 544 {
			t.Errorf("%+v, %v", s, err)
		}
	}
	if own, err := os.ReadFile(filepath.Join(snaps, "before-the-upgrade.db")); err != nil || string(own) != "a person's own" || there() != 11 {
		t.Errorf("%d files, %q, %v", there(), own, err)
	}
}

// Truncated output is an error.
func TestParseSnapshots(t *testing.T) {
	const one = "4128 1000 no ok /x/a b.db\n" + `{"hash":7,"revision":3,"totalKey":2}` + "\n"
	if s, err := etcd.ParseSnapshots(one); err != nil || len(s) != 1 || s[0].Path != "/x/a b.db" || s[0].Revision != 3 {
		t.Errorf("%v, %v", s, err)
	}
	for _, out := range []string{"4128 1000 no ok /x\n", "x 1000 no ok /x\n{}\n", "1 1 no ok /x\nnot json\n", "1 1 no ok\n{}\n"} {
		if s, err := etcd.ParseSnapshots(out); err == nil {
			t.Errorf("%q is read as %v", out, s)
		}
	}
}

// A snapshot is flushed while it is written, and etcdctl waits for each flush.
func TestSaveIsPaced(t *testing.T) {
	bin := t.TempDir()
	for file, text := range map[string]string{
		"etcdctl": `echo $$ >"$0.pid"; for _ in $(seq 100); do [ -s "$0.state" ] || sleep 0.1; done; cat "$0.state" >&2; exit 1`,
		"sync":    `c=${0%/*}/etcdctl; case $2 in *.db.part) grep -h ^State.*stopped "/proc/$(cat "$c.pid")/status" >>"$c.state" ;; esac`,
		"etcdutl": "",
	} {
		testenv.WriteFile(t, filepath.Join(bin, file), "#!/bin/sh\n"+text+"\n", 0o755)
	}
	t.Setenv("PATH", bin+":/usr/bin:/bin")
	if _, err := verb(bin, "/none", "save", t.TempDir(), "10", "0"); err == nil || !strings.Contains(err.Error(), "stopped") {
		t.Errorf("etcdctl's state during a flush: %v", err)
	}
}
