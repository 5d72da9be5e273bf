package leave

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/timer"
	"quorate.dev/quorate/internal/render/addon"
	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

var at = layout.Kubeadm()

// sandbox is a directory that stands for a host's root.
type sandbox string

func newSandbox(t *testing.T, files map[string]string) sandbox {
	root := t.TempDir()
	files["/bin/systemctl"], files["/bin/sync"] = "#!/bin/sh\n", "#!/bin/sh\n"
	for name, text := range files {
		testenv.CreateFile(t, root+name, strings.ReplaceAll(text, "ROOT", root), 0o700)
	}
	return sandbox(root)
}

func (s sandbox) run(t *testing.T, text string) string {
	root := string(s)
	variables := strings.NewReplacer("'/", "'"+root+"/", " /", " "+root+"/").Replace(strings.TrimSuffix(at.Script(text), text))
	out := testenv.Output(t, exec.Command("sh", "-c", "PATH="+root+"/bin:$PATH\n"+variables+text, "sh", root+"/hosts"))
	return strings.ReplaceAll(string(out), root, "")
}

func (s sandbox) plan(t *testing.T) *Plan {
	p := &Plan{layout: at}
	p.addHost(&spec.Cluster{}, "cp1", s.run(t, surveyScript))
	return p
}

func TestRemovesOnlyItsOwn(t *testing.T) {
	own := at.Own
	files := map[string]string{own.Marker: "prod", own.Store + "/sha256/1/quorate": "", own.Keep.Timer: "", own.Keep.Credentials: "",
		own.Keep.Service: "X-Quorate=prod\nExecStart=ROOT" + own.Keep.Binary, "/hosts": "# BEGIN quorate\n192.0.2.1 api\n# END quorate\n"}
	stay := []string{own.Snapshots + "/1.db", own.Keep.History + "/1", own.Kept + "/1/ca.key", own.Config + "/cluster.yaml",
		own.BinDir + "/backups/1", at.PKI.Encryption, at.UnitPath(model.Kubelet), own.Run + "/drill/1/fault"}
	for _, name := range stay {
		files[name] = ""
	}
	s := newSandbox(t, files)
	testenv.Contains(t, s.plan(t).Text(), "Remove:", "cp1: "+own.Marker, "Keep:\n  cp1: "+own.Snapshots, "backups end")
	for range 2 {
		s.run(t, timer.Script+removeScript)
	}
	testenv.Contains(t, s.plan(t).Text(), "nothing to remove")
	for name := range files {
		if _, err := os.Stat(string(s) + name); (err == nil) != slices.Contains(append(stay, "/hosts", "/bin/sync", "/bin/systemctl"), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if hosts := string(testenv.ReadFile(t, string(s)+"/hosts")); hosts != "192.0.2.1 api\n" {
		t.Errorf("the hosts file has %q", hosts)
	}
}

func TestDependencies(t *testing.T) {
	s := newSandbox(t, map[string]string{at.UnitPath(model.Balancer): "X-Quorate=prod", at.Own.NamesUnit: "X-Quorate=prod",
		at.UnitPath(model.Kubelet) + ".d/1.conf": "ExecStart=ROOT" + at.Own.Versions + "/kubelet", at.Own.Stopped + "/etcd.yaml": "",
		at.Own.Store + "/etcdctl": "", at.Commands + "/other": ""})
	testenv.Check(t, os.Symlink(string(s)+at.Own.Store+"/etcdctl", string(s)+at.Commands+"/etcdctl"))
	testenv.Contains(t, s.plan(t).Text(), "`systemctl disable --now quorate-lb.service`", "cloud-init", "1.conf refers to", "etcd.yaml shows",
		"etcdctl is a link")
}

func TestTheOnlyBindingForRenewalsStays(t *testing.T) {
	all := make([]rbacv1.ClusterRoleBinding, 2)
	all[0].Name, all[1].Name = addon.RenewalBinding, "kubeadm:node-autoapprove-certificate-rotation"
	for others := range 2 {
		var p Plan
		if p.addBindings(all[:1+others], true); len(p.objects) != others || len(p.Keep) != 1-others {
			t.Errorf("with %d others: removes %v, keeps %v", others, p.objects, p.Keep)
		}
	}
}

func TestShellcheck(t *testing.T) {
	shelltest.Check(t, at.Script(surveyScript), at.Script(timer.Script+removeScript))
}
