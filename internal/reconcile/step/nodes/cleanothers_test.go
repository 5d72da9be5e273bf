package nodes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

// cleanFiles runs the part of a cleanup that removes files, with all paths of the layout below a new directory. Each of the files holds a
// private key of its own, unless ".bak" marks it as a copy. mount is a path that counts as a mount point, or "".
func cleanFiles(t *testing.T, of model.Origin, mount string, files ...string) (dir, output string, err error) {
	t.Helper()
	dir = testenv.Must(filepath.EvalSymlinks(t.TempDir()))
	for _, f := range files {
		testenv.CreateFile(t, dir+f, "-----BEGIN PRIVATE KEY-----\n"+strings.ReplaceAll(f, ".bak", ""), 0o600)
	}
	testenv.WriteFile(t, dir+"/mountinfo", "1 1 0:1 / "+dir+mount+" rw\n", 0o600)
	text := regexp.MustCompile(`(?m)^AT_\w+='.*'$`).ReplaceAllStringFunc(cleanScript(layout.Kubeadm(), of),
		strings.NewReplacer("'/", "'"+dir+"/", " /", " "+dir+"/").Replace)
	parts := regexp.MustCompile(`(?s)^(.*)\nowner=.*(\n# Destroy or back up keys.*)\nif grep -q '\^# BEGIN.*\nsync(\n.*)`).
		FindStringSubmatch(text)
	cmd := exec.Command("sh", "-s", "prod", "clean", "0123")
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader("systemctl() { :; }\ngetent() { :; }\nip() { :; }\nchown() { echo chown \"$@\"; }\n" +
		strings.Replace(parts[1], "/proc/self/mountinfo", dir+"/mountinfo", 1) + "\nunits= moved= dockershim=" + parts[2] + parts[3])
	out, err := cmd.CombinedOutput()
	return dir, strings.ReplaceAll(string(out), dir, ""), err
}

// fate tells what cleanFiles did with a file.
func fate(dir, file string) string {
	if _, err := os.Stat(dir + file); err == nil {
		return "left"
	}
	if len(testenv.Must(filepath.Glob(dir+layout.Quorate().Kept+"/*"+dir+file))) > 0 {
		return "kept"
	}
	return "gone"
}

func TestCleanSparesTheUsersFiles(t *testing.T) {
	fates := map[string][]string{
		"left": {"/var/lib/kubelet/local volumes/db/table", "/var/lib/etcd/default/member/snap/db"},
		"kept": {"/var/log/kubernetes/audit.log", "/etc/quorate/prod.yaml", "/etc/quorate/.git/HEAD", "/opt/quorate/backup-key.txt",
			"/etc/kubernetes/staging.conf", "/etc/kubernetes/pki.old/ca.key", "/etc/kubernetes/pki/www.key"},
		"gone": {"/var/lib/kubelet/pods/1/volumes/token", "/var/lib/kubelet/pki/kubelet.key", "/var/lib/kubelet/config.yaml",
			"/etc/quorate/cluster", "/etc/quorate/backup-s3", "/etc/quorate/haproxy/login.env", "/opt/quorate/bin/kubelet",
			"/etc/kubernetes/admin.conf", "/etc/kubernetes/kube-proxy.conf", "/etc/kubernetes/pki/scheduler-server.key",
			"/etc/kubernetes/pki/etcd/peer.key", "/etc/kubernetes/pki/.quorate-ca.key", "/etc/kubernetes/pki/encryption.yaml",
			"/etc/kubernetes/admin.conf.bak", "/etc/kubernetes/pki.bak/etcd/peer.key", "/etc/quorate/pods-unverified"},
	}
	var all []string
	for _, files := range fates {
		all = append(all, files...)
	}
	dir, output, err := cleanFiles(t, model.OwnPods, "", all...)
	if err != nil || strings.Contains(output, "chown") { // etcd's user is not quorate's
		t.Errorf("%v: %s", err, output)
	}
	for want, files := range fates {
		for _, f := range files {
			if got := fate(dir, f); got != want {
				t.Errorf("%s is %s, not %s", f, got, want)
			}
		}
	}
	testenv.Contains(t, output, "left /var/lib/kubelet/local volumes,", "/etc/kubernetes/pki/www.key, a key that",
		"/opt/quorate/backup-key.txt, a key that")
}

// A mount may be storage that other hosts use too.
func TestCleanSparesMounts(t *testing.T) {
	for _, c := range []struct {
		of          model.Origin
		mount, file string
		refuses     bool
	}{
		{model.OwnPods, "/var/log/kubernetes", "/cp2.log", false}, {model.OwnPods, "/etc/kubernetes/shared", "/ca.key", true},
		{model.FoundPods, "/etc/kubernetes/pki", "/apiserver.key", true}, {model.FoundPods, "/etc/kubernetes/shared", "/ca.key", false},
		{model.OwnPods, "/var/lib/kubelet/pods/1", "/table", true},
	} {
		dir, output, err := cleanFiles(t, c.of, c.mount, c.mount+c.file)
		if got := fate(dir, c.mount+c.file); got != "left" || (err != nil) != c.refuses || !strings.Contains(output, c.mount) {
			t.Errorf("%s is %s: %v: %s", c.mount+c.file, got, err, output)
		}
	}
}

func TestFailedMoveDeletesOnlyARedundantCopy(t *testing.T) {
	for copied, stays := range map[string]bool{"/member/db": false, "/member/wal": true} {
		dir, kept := t.TempDir(), t.TempDir()
		testenv.CreateFile(t, dir+"/member/db", "data", 0o600)
		testenv.CreateFile(t, kept+dir+copied, "da", 0o600)
		err := exec.Command("sh", "-c", cleanOthersText+`die() { exit 1; }; move_failed "$@"`, "sh", dir+"/member", kept).Run()
		if _, gone := os.Stat(kept + dir + copied); err == nil || (gone == nil) != stays || fate(dir, "/member/db") != "left" {
			t.Errorf("%s: %v, %v", copied, err, gone)
		}
	}
}
