package undo

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/util/testenv"
)

// release is the Helm release till, in a namespace of its own.
type release struct {
	*cluster
	binary, dir, namespace string
	env                    []string
}

// helmBinary gets Helm for one test at a time, because they share its installation.
func helmBinary(t *testing.T, c *cluster) string {
	c.installing.Lock()
	defer c.installing.Unlock()
	return testenv.CondaForge(t, "helm", "kubernetes-helm")
}

// install installs a release and upgrades it once.
func install(t *testing.T, c *cluster, namespace string, env ...string) *release {
	r := &release{c, helmBinary(t, c), t.TempDir(), namespace, env}
	testenv.Check(t, os.MkdirAll(filepath.Join(r.dir, "chart/templates"), 0o700))
	testenv.WriteFile(t, filepath.Join(r.dir, "chart/Chart.yaml"), "{apiVersion: v2, name: till, version: 0.1.0}", 0o600)
	testenv.WriteFile(t, filepath.Join(r.dir, "chart/templates/all.yaml"), "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: till}\n"+
		"data: {v: {{ .Values.v }} }\n---\n"+web, 0o600)
	c.namespace(t, namespace, password)
	testenv.Run(t, r.helm(t, "install till ./chart --set v=red"))
	testenv.Run(t, r.helm(t, "upgrade till ./chart --set v=blue"))
	return r
}

func (r *release) helm(t *testing.T, args string) *exec.Cmd {
	cmd := exec.CommandContext(t.Context(), r.binary, append(strings.Fields(args), "-n", r.namespace, "--kubeconfig", r.kubeconfig)...)
	cmd.Dir, cmd.Env = r.dir, append([]string{"HOME=" + r.dir}, r.env...)
	return cmd
}

func (r *release) upgrades(t *testing.T) {
	t.Helper()
	if got := r.value(t, "cm/till", r.namespace, "data.v"); got != "blue" || r.get(t, "deploy/web", r.namespace) == nil {
		t.Fatalf("the release is not back: its value is %s", got)
	}
	testenv.Run(t, r.helm(t, "upgrade till ./chart --set v=green"))
	r.expect(t, "cm/till", r.namespace, "data.v", "green")
}

// The cluster encrypts Secrets.
func testHelm(t *testing.T, c *cluster) {
	r := install(t, c, "helm")
	testenv.Run(t, r.helm(t, "uninstall till"))
	j := c.job(t, "ns/helm", "")
	j.At = history.Point{Revision: r.markedAt(t)}
	if p := plan(t, j); !strings.Contains(strings.Join(p.Notes, "\n"), "helm rollback till 2 -n helm") {
		t.Errorf("a moment in the middle of the uninstall: the notes are %q", p.Notes)
	}
	undoInterrupted(t, func() *Job { return c.job(t, "ns/helm", "") })
	c.expect(t, "secret/sh.helm.release.v1.till.v2", "helm", "metadata.labels.status", "deployed")
	r.upgrades(t)
}

// markedAt returns the revision of the last write to the deleted record of the release.
func (r *release) markedAt(t *testing.T) int64 {
	h := historyOf(t, r.job(t, "secret/sh.helm.release.v1.till.v2", r.namespace), 2)
	return h.Entries[0].Revision
}

// Helm removes its records, here ConfigMaps, long after the workloads.
func testSlowHelm(t *testing.T, c *cluster) {
	r := install(t, c, "slow-helm", "HELM_DRIVER=configmap")
	c.patch(t, "cm/till", r.namespace, "{metadata: {finalizers: [example.com/hold]}}")
	uninstall := r.helm(t, "uninstall till --wait")
	testenv.Check(t, uninstall.Start())
	c.await(t, "deploy/web", r.namespace, false)
	time.Sleep(anotherCommand)
	c.patch(t, "cm/till", r.namespace, "{metadata: {finalizers: null}}")
	testenv.Check(t, uninstall.Wait())
	undo(t, c.job(t, "ns/slow-helm", ""))
	r.upgrades(t)
}

func testHelmKeepsHistory(t *testing.T, c *cluster) {
	r := install(t, c, "kept-helm")
	testenv.Run(t, r.helm(t, "uninstall till --keep-history"))
	_, repair, found := strings.Cut(undo(t, c.job(t, "ns/kept-helm", "")).Text(time.Now()), "run: helm ")
	if repair, _, _ = strings.Cut(repair, "\n"); !found {
		t.Fatal("the plan does not say how to repair the release")
	}
	testenv.Run(t, r.helm(t, repair))
	r.upgrades(t)

	// A release that an earlier command uninstalled stays so.
	time.Sleep(anotherCommand)
	testenv.Run(t, r.helm(t, "uninstall till --keep-history"))
	time.Sleep(anotherCommand)
	c.delete(t, "", "ns/kept-helm")
	p := undo(t, c.job(t, "ns/kept-helm", ""))
	says(t, p, map[string]string{"Secret password": Create, "Deployment web": "absent"})
	if got := c.value(t, "secret/sh.helm.release.v1.till.v4", r.namespace, "metadata.labels.status"); got != uninstalled ||
		strings.Contains(strings.Join(p.Notes, ""), "helm rollback") {
		t.Errorf("its status is %s, and the notes are %q", got, p.Notes)
	}
}
