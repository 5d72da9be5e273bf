//go:build lab

package e2e

import (
	"bufio"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

func testRotateTokens(t *testing.T, c *cluster) {
	c.rotatesTokens(t, "--probe")
	t.Log(c.rotate(t, "encryption-key", "--probe").want(t, 0).says(t, "Secrets in etcd begin with").out)
}

// testRotateSecrets checks that a rotation resumes after being killed twice, and that a scheduled snapshot from before the rotation can
// be restored.
func testRotateSecrets(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep = &spec.Keep{} })
	c.apply(t).want(t, 0)
	c.kubectl(t, "cp1", "create", "secret", "generic", "old", "--from-literal=a=b")
	c.kubectl(t, "cp1", "patch", "secret", "old", "-p", `{"immutable":true}`)
	snapshot := c.on(t, "cp1", ownEtcd+`systemctl stop quorate-keep; $e del --prefix /quorate/ >/dev/null; rm -f /var/lib/quorate/snapshots/*
systemctl start quorate-keep; ls /var/lib/quorate/snapshots/keep-*`)
	const secrets = 10000
	c.on(t, "cp1", `d=$(mktemp); awk '/client-(certificate|key)-data/ { print $2 }' /run/e2e/kubeconfig | base64 -d >$d
curl -fkZ --no-progress-meter --cert $d --json '{"metadata":{"generateName":"s"},"data":{"a":"Yg=="}}' \
"https://127.0.0.1:6443/api/v1/namespaces/default/secrets?n=[1-$1]" >/dev/null`, fmt.Sprint(secrets))

	c.rotate(t, "encryption-key").want(t, 3).says(t, "--accept-outage")
	c.rotatesUntil(t, "restart kube-apiserver")
	run(t, c.dir, "status", "-f", c.File).says(t, "rotation of the encryption-key is not finished")
	c.rotatesUntil(t, ": rewrote ")
	if n := c.underFirstKey(t); n == 0 || n >= secrets {
		t.Errorf("%d Secrets have the first key after the cut", n)
	}
	r := c.rotate(t, "encryption-key", "--accept-outage").want(t, 0).says(t, "Secrets in etcd begin with")
	t.Log(r.out, r.err)
	reads := func() bool { return c.kubectl(t, "cp1", "get", "secret", "old", "-o", "jsonpath={.data.a}") == "Yg==" }
	if n := c.underFirstKey(t); n > 0 || !reads() {
		t.Errorf("%d Secrets have the first key, or one has changed", n)
	}
	run(t, c.dir, "etcd", "restore", "cp1:"+snapshot, "--yes", "-f", c.File).want(t, 0).says(t, "accepted again")
	if !reads() || c.underFirstKey(t) == 0 {
		t.Error("the snapshot's Secret is not back")
	}
	run(t, c.dir, "reset", "--yes", "-f", c.File).want(t, 0)
	c.noTimer(t)
}

// testRotateKubeadm checks that static pods pick up new certificates and keys.
func testRotateKubeadm(t *testing.T, c *cluster) {
	c.edit(t, func(f *spec.Cluster) { f.Spec.Kubernetes.Flavour, f.Spec.Keep = spec.FlavourKubeadm, &spec.Keep{} })
	c.apply(t).want(t, 0)
	c.keepsCertificates(t)
	c.rotatesTokens(t, "--accept-outage")
}

func (c *cluster) rotate(t *testing.T, args ...string) result {
	t.Helper()
	return run(t, c.dir, append(append([]string{"rotate"}, args...), "--yes", "-f", c.File)...)
}

// rotatesUntil starts a rotation and kills it at the first event that contains text.
func (c *cluster) rotatesUntil(t *testing.T, text string) {
	t.Helper()
	begun := time.Now()
	cmd := exec.CommandContext(t.Context(), program, "rotate", "encryption-key", "--yes", "--accept-outage", "-o", "json", "-f", c.File)
	out, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		t.Fatal("quorate does not start", err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	last := ""
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if last = lines.Text(); strings.Contains(last, text) && !strings.Contains(last, `"kind":"plan"`) {
			t.Logf("killed after %.1f s", time.Since(begun).Seconds())
			return
		}
	}
	t.Fatalf("it ended before %q: %s", text, last)
}

func (c *cluster) underFirstKey(t *testing.T) int {
	t.Helper()
	return strings.Count(c.on(t, "cp1", ownEtcd+`$e get --prefix /registry/secrets/ --print-value-only`), ":v1:key1:")
}

func (c *cluster) rotatesTokens(t *testing.T, flag string) {
	token := func() string { return c.kubectl(t, "cp1", "create", "token", "rotated") }
	gets := func(token, want string) {
		t.Helper()
		for _, h := range c.controlPlanes() {
			if got := c.on(t, h, `curl -sko /dev/null -w '%{http_code}' -H "Authorization: Bearer $1" https://127.0.0.1:6443/api`, token); got != want {
				t.Errorf("%s answers a token with %s, want %s", h, got, want)
			}
		}
	}
	lasting := func(name string) {
		c.create(t, "cp1", `{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
"metadata": {"name": "`+name+`", "annotations": {"kubernetes.io/service-account.name": "rotated"}}}`)
		c.kubectl(t, "cp1", "wait", "secret/"+name, "--for=jsonpath={.data.token}", "--timeout=55s")
	}
	c.kubectl(t, "cp1", "create", "serviceaccount", "rotated")
	old := token()
	lasting("before")
	t.Log(c.rotate(t, "service-account-key", flag).want(t, 0).says(t, "run this again").out)
	fresh := token()
	gets(old, "200")
	lasting("after")
	if r := c.rotate(t, "service-account-key", flag).want(t, 3).says(t, "default/before", "25 hours"); strings.Contains(r.err,
		"default/after") {
		t.Error(r.err)
	}
	t.Log(c.rotate(t, "service-account-key", "--now", flag).want(t, 0).out)
	gets(old, "401")
	gets(fresh, "200")
}
