package nodes

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/testenv"
)

// Cleaning up an adopted host removes what kubeadm installed. Only this cluster's keys are destroyed; the rest is backed up, or left in
// place and listed. A second run, as after an interruption, changes nothing.
func TestCleanFound(t *testing.T) {
	dir := t.TempDir()
	at := layout.Kubeadm()
	at.Own.Kept, at.Kubernetes, at.PKI.Dir, at.PKI.Conf = dir+"/kept", dir+"/kubernetes", dir+"/kubernetes/pki", dir+"/kubernetes"
	at.PKI.CA.Cert, at.Kubelet.Manifests, at.CNI.Conf = dir+"/kubernetes/pki/ca.crt", dir+"/kubernetes/manifests", dir+"/cni"
	at.Own.Snapshots, at.APIServer.Logs, at.KubeProxy.Root = dir+"/snapshots", dir+"/log", dir+"/kube-proxy"
	const pem = "-----BEGIN PRIVATE KEY-----\n"
	for path, text := range map[string]string{"pki/ca.crt": "ca", "pki/ca.key": pem + "ca", "pki/apiserver.key": pem + "leaf",
		"pki/etcd/peer.key": pem + "peer", "pki/oidc.key": pem + "somebody else's", "admin.conf": "client-key-data: x\n",
		"kubelet.conf": "client-key: /var/lib/kubelet/pki/kubelet-client-current.pem\n", "extra/webhook.conf": "client-key-data: x\n",
		"audit.yaml": "kind: Policy", "manifests/kube-apiserver.yaml": "pod", "manifests/kube-vip.yaml": "pod", "../cni/10-x.conflist": "{}",
		"../log/audit.log": "{}"} {
		testenv.CreateFile(t, filepath.Join(dir, "kubernetes", path), text, 0o600)
	}
	text := cleanScript(at, model.FoundPods)
	_, functions, _ := strings.Cut(text, "# back_up PATH")
	functions, _, _ = strings.Cut(functions, "# remove_copies:")
	vars, _, _ := strings.Cut(text, "set -u")
	script := vars + `set -u
to_destroy=" $* " kept= kubelet=kubelet.service
systemctl() { :; }
die() { echo "$1" >&2; exit 1; }
#` + functions + cleanPluginText + cleanKeysText + cleanAdoptedText +
		"report_manifests\ndestroy_keys\nback_up $kubeadm_files\nreport_leftovers\n"
	for i, want := range []string{"destroyed 4 files with keys", "left " + dir + "/kubernetes/audit.yaml, which"} {
		cmd := exec.Command("sh", "-s", fmt.Sprintf("%x", sha256.Sum256([]byte(pem+"ca"))))
		cmd.Stdin = strings.NewReader(script)
		out, err := cmd.CombinedOutput()
		output := string(out)
		if err != nil || !strings.Contains(output, want) {
			t.Fatalf("%v: %s", err, output)
		}
		for _, line := range []string{"left the static pod kube-vip.yaml", "/pki/oidc.key, a key that kubeadm did not make"} {
			if (i == 0) != strings.Contains(output, line) {
				t.Errorf("run %d: %q in\n%s", i, line, output)
			}
		}
		for _, line := range []string{"/kubernetes/extra, which kubeadm did not create; it contains private keys\n", "/log, which",
			"/cni/10-x.conflist"} {
			if !strings.Contains(output, line) {
				t.Errorf("run %d: no %q in\n%s", i, line, output)
			}
		}
	}
	var left []string
	_ = filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			path = strings.ReplaceAll(strings.TrimPrefix(path, dir), dir, "")
			if _, below, ok := strings.Cut(path, "/kept/"); ok { // the directory is named after the time
				_, below, _ = strings.Cut(below, "/")
				path = "kept " + below
			}
			left = append(left, path)
		}
		return err
	})
	want := []string{"/cni/10-x.conflist", "/kubernetes/audit.yaml", "/kubernetes/extra/webhook.conf", "/log/audit.log"}
	for _, f := range []string{"kubelet.conf", "manifests/kube-apiserver.yaml", "manifests/kube-vip.yaml", "pki/ca.crt", "pki/oidc.key"} {
		want = append(want, "kept kubernetes/"+f)
	}
	slices.Sort(left)
	if !slices.Equal(left, want) {
		t.Errorf("left are\n%s", strings.Join(left, "\n"))
	}
}

// Only a unit that is a member of the cluster's etcd is stopped when its host leaves.
func TestUnrelatedEtcdUnitIsLeftAlone(t *testing.T) {
	for _, c := range []struct {
		ca, data string
		member   bool
	}{
		{"/dev/null", "/srv/etcd", true}, {"/dev/null", `"/srv/etcd/"`, true}, {"/dev/null", "'/srv/etcd'\r", true},
		{"/dev/null", `/srv/etcd\`, true}, {"/missing/ca.pem", "/srv/etcd", false},
		{"/dev/null", "/srv/other", false}, {"/dev/null", "/srv/etcd-patroni", false}, {"/dev/null", "/srv/etcd/default", false},
	} {
		env := filepath.Join(t.TempDir(), "env")
		testenv.WriteFile(t, env, "ETCD_DATA_DIR="+c.data+"\n", 0o600)
		out, err := exec.Command("sh", "-uc", `UNIT_ETCD=etcd etcd=etcd.service AT_ETCD_DATA=/srv/etcd AT_ETCD_CA_CERT=$1 env=$2
systemctl() { [ "$1" != show ] || echo "EnvironmentFiles=$env (ignore_errors=no)"; }
disable_units() { echo "stopped $1"; }
`+cleanEtcdText+"stop_etcd_unit", "sh", c.ca, env).CombinedOutput()
		if err != nil || (string(out) == "stopped etcd.service\n") != c.member {
			t.Errorf("%+v: %v: %s", c, err, out)
		}
	}
}

// shellFunction returns the definition of one function in a script.
func shellFunction(t *testing.T, script, name string) string {
	t.Helper()
	_, rest, found := strings.Cut(script, "\n"+name+"() {\n")
	body, _, _ := strings.Cut(rest, "\n}\n")
	if !found {
		t.Fatalf("no function %s", name)
	}
	return name + "() {\n" + body + "\n}\n"
}

func TestPackagedUnitWithTheProxysNameIsLeftAlone(t *testing.T) {
	out, err := exec.Command("sh", "-uc", `systemctl() {
	case $* in
	show*haproxy.service) echo /dev/null ;;
	show*not-reloaded.service) echo /missing/not-reloaded.service ;;
	stop*) echo "$2" ;;
	esac
}
`+shellFunction(t, cleanText, "stop_retired")+"stop_retired haproxy retired not-reloaded").CombinedOutput()
	if err != nil || string(out) != "retired\nnot-reloaded\n" {
		t.Errorf("%v: stopped %q", err, out)
	}
}

func TestCleanNeedsTheRuntimeWhilePodsRun(t *testing.T) {
	for _, c := range []struct{ crictl, pods, want string }{
		{"false", "7", "does not respond on unix:///cri.sock"}, {"", "7", "install cri-tools"}, {"false", "", "able"}, {"true", "7", "able"},
	} {
		out, _ := exec.Command("sh", "-uc", `mode=stop crictl=$1 dockershim= cri=unix:///cri.sock running=$2
all_pods() { $crictl; }
pods() { echo "$running"; }
die() { echo "$1"; exit 1; }
`+shellFunction(t, cleanAdoptedText, "check_stoppable")+"check_stoppable && echo able", "sh", c.crictl, c.pods).CombinedOutput()
		if !strings.Contains(string(out), c.want) {
			t.Errorf("%+v: %s", c, out)
		}
	}
}

// Nothing is deleted through a symbolic link to a data disk, nor through a mount below a linked parent directory.
func TestEmptyDoesNotFollowLinks(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	data := testenv.CreateFile(t, dir+"/disk/kubelet/pods/volume/data", "", 0o600)
	testenv.WriteFile(t, dir+"/mountinfo", "1 1 0:1 / "+filepath.Dir(data)+" rw\n", 0o600)
	functions := strings.Replace(cleanDirsText, "/proc/self", dir, 1)
	for link, c := range map[string]struct{ to, emptied, want string }{
		"kubelet": {"disk/kubelet", "kubelet", "is a symbolic link to " + dir + "/disk/kubelet"},
		"lib":     {"disk", "lib/kubelet", "volume is still mounted"},
	} {
		if err := os.Symlink(c.to, filepath.Join(dir, link)); err != nil {
			t.Fatal(err)
		}
		out, _ := exec.Command("sh", "-uc", `die() { echo "$1"; exit 1; }`+"\n"+functions+`empty "$0"`, dir+"/"+c.emptied).CombinedOutput()
		if _, err := os.Stat(data); err != nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: %v: %s", link, err, out)
		}
	}
}
