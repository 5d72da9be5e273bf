//go:build lab

package e2e

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/util/testenv"
)

func testDoctor(t *testing.T, c *cluster) {
	const hush = "hush-in-the-environment"
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Flavour = spec.FlavourKubeadm
		env := spec.Component{ExtraEnvs: []spec.Env{{Name: "LOGIN", Value: hush}}}
		f.Spec.Components = map[string]spec.Component{"kubelet": env, "kube-apiserver": env}
		f.Spec.Keep = &spec.Keep{Snapshots: spec.Snapshots{S3: &spec.S3{URL: "http://" + c.address(t, "w1") + "/nobody",
			CredentialsFile: testenv.WriteFile(t, c.dir+"/s3.key", "aws_access_key_id=id\naws_secret_access_key=hush-of-the-bucket", 0o600)}}}
	})
	c.apply(t).want(t, 0)
	c.kubectl(t, "w1", "version")
	t.Setenv("KUBECONFIG", c.dir+"/config")
	c.diagnosed(t, "backup", "could not upload") // nothing serves the bucket
	t.Run("support", func(t *testing.T) { c.supportKeepsSecrets(t, hush, "hush-of-the-bucket") })
	c.edit(t, func(f *spec.Cluster) { f.Spec.Keep.Snapshots.S3 = nil })
	c.apply(t).want(t, 0)
	c.on(t, "cp1", `systemctl start quorate-keep`) // as doctor advises
	c.diagnosed(t, "", "")
	t.Run("old kubeconfig", func(t *testing.T) {
		keys := c.keys(t, "cp1")
		trusts := func(ca pki.Signer) {
			text, err := kubeconfig.Kubeconfig("c", "u", "https://"+c.address(t, "cp1")+":6443", ca.Cert, ca.Cert, ca.Key)
			if err != nil {
				t.Fatal(err)
			}
			testenv.WriteFile(t, c.dir+"/config", string(text), 0o600)
		}
		defer trusts(keys.CA)
		trusts(keys.EtcdCA)
		c.diagnosed(t, "kubeconfig", "unknown authority")
	})
	for _, a := range ailments {
		c.diagnosed(t, "", "")
		t.Run(a.name, func(t *testing.T) {
			c.ails(t, a.name, a.host, func() { c.record(t, "fault "+a.name) })
		})
	}
	c.diagnosed(t, "", "")
	t.Run("slow disk", c.slowDisk)
	cas := c.authorities(t)
	c.expire(t, "w1", cas, "/var/lib/kubelet/pki")
	c.diagnosed(t, "kubelet-certificate", "expired on")
	c.expire(t, "cp1", cas, "/etc/kubernetes/pki")
	c.diagnosed(t, "certificates", "apiserver")
	c.record(t, "expired certificates")
}

// supportKeepsSecrets checks that a support bundle contains no secrets, even if a component has logged them.
func (c *cluster) supportKeepsSecrets(t *testing.T, secrets ...string) {
	keys := c.keys(t, "cp1")
	login := testenv.ReadFile(t, fmt.Sprintf("%s/%s.key", c.dir, c.Name))
	secrets = append(secrets, string(keys.CA.Key), string(keys.EtcdCA.Key), string(keys.ServiceAccount.Private), string(login),
		c.on(t, "cp1", `awk '/secret:|client-key-data:/ { print $NF }' /etc/kubernetes/pki/encryption.yaml /etc/kubernetes/*.conf`),
		c.on(t, "w1", `sed -n '/BEGIN.*KEY/,$p' /var/lib/kubelet/pki/kubelet-client-current.pem`), c.kubectl(t, "cp1", "create", "token", "default"),
		regexp.MustCompile(`\w{6}\.\w{16}`).FindString(run(t, c.dir, "token", "create", "-f", c.File).want(t, 0).out))
	c.on(t, "w1", `printf '%s\n' "$@" | sed 's/^/error: leaked /' | systemd-cat -t kubelet; journalctl --sync`, secrets...)
	defer c.on(t, "w1", `journalctl --rotate && journalctl --vacuum-files=1`) // later recordings include the kubelet's log
	const stored = "hush-in-a-Secret"
	c.kubectl(t, "cp1", "create", "secret", "generic", "s", "--from-literal=a="+stored)
	run(t, c.dir, "support", "--to", "s.tar.gz", "-f", c.File).want(t, 0)
	run(t, c.dir, "support", "--to", "s.tar.gz", "-f", c.File).want(t, 2)
	all, err := output(t.Context(), "sh", "-c", `tar -tzf "$0"; tar -xzOf "$0"`, c.dir+"/s.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"leaked REMOVED", "cp1/etcd.last.log", "--etcd-servers=", "etcd has quorum", "create the cluster's keys"} {
		if !strings.Contains(all, want) {
			t.Errorf("it lacks %q", want)
		}
	}
	for line := range strings.Lines(strings.Join(append(secrets, stored, base64.StdEncoding.EncodeToString([]byte(stored))), "\n")) {
		if line = strings.TrimSpace(line); len(line) > 10 && strings.Contains(all, line) {
			t.Errorf("it holds %q", line)
		}
	}
}

// slowDisk delays each of etcd's fdatasync calls by over a second.
func (c *cluster) slowDisk(t *testing.T) {
	const hold = `timeout 15 strace -f -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_exit=1200000 \
-p "$(pgrep -f "^etcd .*client-urls=https://$0:")"; [ $? = 124 ]`
	if _, err := output(t.Context(), "sh", "-c", hold, c.address(t, "cp1")); err != nil {
		t.Fatal(err)
	}
	c.diagnosed(t, "slow-disk", "waited more than a second")
}
