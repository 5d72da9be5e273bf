package nodes

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki/inventory"
	"quorate.dev/quorate/internal/util/testenv"
)

// confined moves all of a script's paths into dir. Apart from dir/bin, the script finds only programs that work on files.
func confined(t *testing.T, script, dir string) string {
	tools := t.TempDir()
	for name := range strings.FieldsSeq("cat cut date find grep mkdir mv rm rmdir sha256sum shred sed sort timeout wc") {
		if err := os.Symlink(testenv.Must(exec.LookPath(name)), filepath.Join(tools, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"nft", "sync"} {
		testenv.CreateFile(t, filepath.Join(tools, name), "#!/bin/sh\n", 0o700)
	}
	script = regexp.MustCompile(`(?m)^AT_\w+='.*'$`).ReplaceAllStringFunc(script, func(line string) string {
		return strings.NewReplacer("'"+dir, "'"+dir, "'/", "'"+dir+"/", " /", " "+dir+"/").Replace(line)
	})
	script = strings.NewReplacer(" /root/.kube", " "+dir+"/root/.kube", " /home/*", " "+dir+"/home/*").Replace(script)
	script = regexp.MustCompile(`(?m)^search=.*`).ReplaceAllLiteralString(script, "search="+dir+"/etc")
	return regexp.MustCompile(`\bPATH=\S+`).ReplaceAllLiteralString(script, "PATH="+dir+"/bin:"+tools)
}

// A removed host keeps nothing that could start again or give access to the cluster. A second run, as after an interruption, changes
// nothing.
func TestCleanUnits(t *testing.T) {
	dir := t.TempDir()
	at := layout.Systemd().With(nil, nil, map[string]string{"etcd": "kube-etcd"})
	at.Origins = model.AllOf(model.FoundUnits)
	at.Own.Kept, at.Own.Config, at.Own.Marker = dir+"/kept", dir+"/quorate", dir+"/quorate/cluster"
	at.Kubernetes, at.PKI.Dir, at.UnitDir = dir+"/kubernetes", dir+"/kubernetes/cert", dir+"/units"
	at.Etcd.Data, at.Etcd.Log, at.Kubelet.Kubeconfig = dir+"/etcd/data", dir+"/etcd/wal", dir+"/kubernetes/kubelet.kubeconfig"
	at.Containerd.Registries = dir + "/containerd/certs.d"
	const pem = "-----BEGIN RSA PRIVATE KEY-----\n"
	for path, text := range map[string]string{"quorate/cluster": "prod\n", "kubernetes/cert/ca-key.pem": pem + "ca",
		"kubernetes/cert/ca.pem": "ca", "kubernetes/cert/kubernetes-key.pem": pem + "leaf", "kubernetes/audit-policy.yaml": "kind: Policy",
		"kubernetes/kube-scheduler.kubeconfig": "client-key-data: x\n", "units/kube-etcd.service": "[Service]\n",
		"units/web.service": "[Service]\n", "units/kube-apiserver.service.d/limits.conf": "[Service]\n",
		"etcd/data/member/snap/db": "x", "etcd/wal/0-0.wal": "x", "etcd/wal/notes": "x",
		"tls/member": pem, "tls/shared": "token,ann,1\n", "tls/unused": pem, "etc/calico/client": pem,
		"kubernetes/at-rest": "kind: EncryptionConfig\n", "bin/systemctl": "#!/bin/sh\n[ \"$1\" != is-active ]\n"} {
		testenv.CreateFile(t, filepath.Join(dir, path), text, 0o700)
	}
	member, shared := inventory.File{Path: dir + "/tls/member", HasKey: true}, inventory.File{Path: dir + "/tls/shared", HasKey: true}
	inv := inventory.Inventory{UsedElsewhere: []string{shared.Path}}
	inv.Components[model.Etcd].Files = []inventory.File{member, shared}
	script := secretVariables(inv) + confined(t, cleanScript(at, model.FoundUnits), dir)
	run := func(args ...string) string {
		cmd := exec.Command("sh", append([]string{"-s"}, args...)...)
		cmd.Stdin = strings.NewReader(script)
		return string(testenv.Run(t, cmd))
	}
	ca := fmt.Sprintf("%x", sha256.Sum256([]byte(pem+"ca")))
	output := run("prod", "clean", ca, "data")
	testenv.Contains(t, output, "kept "+dir+"/kept/", "destroyed 1 files with the cluster's keys", "destroyed etcd's data",
		"left 4 files in "+dir+"/kept/", "with keys that still give access to the cluster",
		"/tls/shared, which may contain a key", "/tls/unused, which may contain a key", "/etc/calico/client, which may contain a key")
	if again := run("prod", "clean", ca, "data"); !strings.Contains(again, "has no marker file") {
		t.Errorf("the second run: %s", again)
	}
	var left []string
	_ = filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if path = strings.TrimPrefix(path, dir+"/"); err == nil && !info.IsDir() && !strings.HasPrefix(path, "kept/") {
			left = append(left, path)
		}
		return err
	})
	want := []string{"bin/systemctl", "etc/calico/client", "etcd/wal/notes", "kubernetes/audit-policy.yaml", "kubernetes/cert/ca.pem",
		"tls/shared", "tls/unused", "units/web.service"}
	if !slices.Equal(left, want) {
		t.Errorf("left are %q, not %q", left, want)
	}
}
