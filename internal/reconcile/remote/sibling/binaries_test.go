package sibling

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	backup "quorate.dev/quorate/internal/backup/files"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/remote"
	"quorate.dev/quorate/internal/reconcile/remote/remotetest"
)

// The files that a unit references are gathered recursively, but of a data directory only the directory itself.
func TestGather(t *testing.T) {
	dir, err := os.MkdirTemp("/var/tmp", "quorate-gather-") // paths in /tmp do not count as configuration
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	remotetest.CreateFiles(t, dir, map[string]string{"config.yaml": "kubeconfig: " + dir + "/conf.kubeconfig\n",
		"conf.kubeconfig": "certificate-authority: " + dir + "/ca.pem", "ca.pem": "x", "data/member/db": "secret",
		"net.d/10.conflist": "{}", "nginx/logs/error.log": "", "nginx/logs/old/x": "", "other": ""})
	files, dirs, err := remote.Gather(t.Context(), hosttest.Local("cp1"), []string{dir + "/config.yaml", dir + "/data",
		backup.WithFiles + dir + "/net.d", backup.WithDirs + dir + "/nginx", dir + "/nginx", dir + "/absent", backup.WithFiles + dir + "/absent"})
	if err != nil {
		t.Fatal(err)
	}
	short := func(in []string) string { return strings.ReplaceAll(strings.Join(in, " "), dir+"/", "") }
	if got := short(slices.Sorted(maps.Keys(files))); got != "ca.pem conf.kubeconfig config.yaml net.d/10.conflist" {
		t.Errorf("files: %s", got)
	}
	if got := short(slices.Sorted(maps.Keys(dirs))); got != dir+" data net.d nginx nginx/logs" {
		t.Errorf("folders: %s", got)
	}
	if f := files[dir+"/ca.pem"]; f.Mode != 0o640 || string(f.Text) != "x" || dirs[dir+"/data"].Mode != 0o750 {
		t.Errorf("%+v, %+v", f, dirs[dir+"/data"])
	}
	remotetest.CreateFiles(t, dir, map[string]string{"big": strings.Repeat("x", remote.MaxConfigBytes+1)})
	if _, _, err := remote.Gather(t.Context(), hosttest.Local("cp1"), []string{dir + "/big"}); err == nil ||
		!strings.Contains(err.Error(), "too much") {
		t.Errorf("a large file: %v", err)
	}
}

// A binary that the host has stays, and one with different content is backed up. One in the host's store is copied from there, and the
// rest are requested and sent in chunks.
func TestPrograms(t *testing.T) {
	dir := t.TempDir()
	at := layout.Systemd()
	at.Own.Seed, at.Own.Store, at.Own.Kept, at.CNI.Others = dir+"/seed", dir+"/store", dir+"/kept", []string{dir + "/cni", dir + "/none"}
	remotetest.CreateFiles(t, dir, map[string]string{"a/etcd": "etcd", "a/etcdctl": "ctl", "a/web": "x", "cni/bridge": "bridge"})
	for _, p := range []string{"a/etcd", "a/etcdctl", "a/web", "cni/bridge"} {
		if err := os.Chmod(filepath.Join(dir, p), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	run := func(call string, args ...string) string {
		t.Helper()
		out, err := host.Output(t.Context(), hosttest.Local("cp1"),
			host.Script{What: call, Text: at.Script(binariesScript + "\n" + call), Args: args})
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	found := strings.Split(run(`list "$@"; plugins`, dir+"/a/etcd", "etcdctl", "absent"), "\n")
	if len(found) != 3 || !strings.HasSuffix(found[0], " 755 4 "+dir+"/a/etcd") || !strings.HasSuffix(found[2], " 755 6 "+dir+"/cni/bridge") {
		t.Fatalf("%q", found)
	}
	var args []string
	for _, l := range found {
		w := strings.Fields(l)
		args = append(args, w[0]+" 755 "+strings.Replace(strings.Replace(w[3], "/a/", "/b/", 1), "/cni/", "/b/", 1))
	}
	ctl, _, _ := strings.Cut(args[1], " ")
	remotetest.CreateFiles(t, dir, map[string]string{"b/etcd": "an older one", "seed/sha256/" + ctl + "/etcdctl": "ctl"})
	if lacks := run(`place "$@"`, args...); lacks != dir+"/b/etcd\n"+dir+"/b/bridge" {
		t.Errorf("it lacks %q", lacks)
	}
	if text, err := os.ReadFile(dir + "/b/etcdctl"); string(text) != "ctl" {
		t.Errorf("%v: etcdctl is %q", err, text)
	}
	if kept, _ := filepath.Glob(dir + "/kept/*" + dir + "/b/etcd"); len(kept) != 1 {
		t.Errorf("the older one is kept at %q", kept)
	}
}

// No members are added to an etcd that would remove them, or that ignores its flags.
func TestUnfitEtcd(t *testing.T) {
	for flag, want := range map[string]string{"--force-new-cluster": "remove all other members",
		"--force-new-cluster=true":     "remove all other members",
		"--config-file=/etc/etcd.yaml": "ignore all flags", "--force-new-cluster=false": "", "--name=cp1": ""} {
		h := hosttest.New("cp1")
		h.Handle(func(_ context.Context, _ host.Cmd, stdin []byte) (host.Result, error) {
			return hosttest.Framed(stdin, "unit kube-etcd.service", "FragmentPath=/u\n", "file /u", "[Service]\nExecStart=/bin/etcd "+flag+"\n",
				"mode /u", "644 0:0 root:root\n", "output", "")
		}, "sh")
		e := remote.Env{Goal: &goal.Goal{Layout: layout.Systemd().With(nil, nil, map[string]string{"etcd": "kube-etcd"})}}
		if _, err := BinariesOf(t.Context(), e, h, model.Etcd); err != nil {
			t.Errorf("%s: a recovery would not find its tools: %v", flag, err)
		}
		err := checkClonable(t.Context(), e, h, model.Etcd)
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flag, err)
		}
	}
}
