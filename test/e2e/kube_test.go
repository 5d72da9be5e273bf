//go:build lab

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/pki/kubeconfig"
)

// keys reads the cluster's keys from a control plane node.
func (c *cluster) keys(t *testing.T, host string) pki.Shared {
	t.Helper()
	files := map[string][]byte{}
	for _, p := range pki.SharedPaths(layout.Systemd().PKI) {
		text, err := base64.StdEncoding.DecodeString(c.on(t, host, `base64 -w0 "$1"`, p))
		if err != nil {
			t.Fatal(err)
		}
		files[p] = text
	}
	s, err := pki.ParseShared(files, layout.Systemd().PKI)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// admin creates an admin kubeconfig that uses each host's node-local load balancer, or the shared one.
func (c *cluster) admin(t *testing.T) {
	t.Helper()
	c.adminFrom(t, c.controlPlanes()[0])
}

// adminFrom is admin with the CA of a given control plane node.
func (c *cluster) adminFrom(t *testing.T, host string) {
	t.Helper()
	read := func(path string) []byte { return []byte(c.on(t, host, `cat "$1"`, path) + "\n") }
	ca := layout.Systemd().PKI.CA
	s := pki.Shared{CA: pki.Signer{Cert: read(ca.Cert), Key: read(ca.Key)}}
	cert, key, err := pki.AdminClient(s, "e2e", 24*time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	text, err := kubeconfig.Kubeconfig(c.Name, "e2e", "https://"+c.door(), s.CA.Cert, cert, key)
	if err != nil {
		t.Fatal(err)
	}
	c.config, c.pki = string(text), s
}

// tryKubectl runs kubectl on a host, through that host's load balancer.
func (c *cluster) tryKubectl(t *testing.T, host string, args ...string) (string, error) {
	t.Helper()
	if c.config == "" {
		c.admin(t)
	}
	return c.feed(t.Context(), host, c.config, `umask 077; mkdir -p /run/e2e; cat >/run/e2e/kubeconfig
k=/opt/quorate/bin/kubectl
[ -x $k ] || k=$(ls -t /usr/share/quorate/store/sha256/*/kubectl | head -n 1) # workers have none of their own
ln -sfn "$k" /run/e2e/kubectl
exec timeout 60 "$k" --kubeconfig=/run/e2e/kubeconfig --cache-dir=/run/e2e/cache --request-timeout=20s "$@"`, args...)
}

func (c *cluster) kubectl(t *testing.T, host string, args ...string) string {
	t.Helper()
	out, err := c.tryKubectl(t, host, args...)
	if err != nil {
		t.Fatalf("kubectl %s: %v", strings.Join(args, " "), err)
	}
	return out
}

// awaitKubectl polls until a kubectl command succeeds.
func (c *cluster) awaitKubectl(t *testing.T, what, host string, args ...string) {
	t.Helper()
	eventually(t, what, func() error {
		_, err := c.tryKubectl(t, host, args...)
		return err
	})
}

// awaitKubectlOutput polls until a kubectl command succeeds and prints want.
func (c *cluster) awaitKubectlOutput(t *testing.T, what, want, host string, args ...string) {
	t.Helper()
	eventually(t, what, func() error {
		got, err := c.tryKubectl(t, host, args...)
		if err == nil && got != want {
			err = fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// create applies a manifest.
func (c *cluster) create(t *testing.T, host, manifest string) {
	t.Helper()
	c.kubectl(t, host, "version") // writes the kubeconfig
	if out, err := c.feed(t.Context(), host, manifest, `/run/e2e/kubectl --kubeconfig=/run/e2e/kubeconfig --cache-dir=/run/e2e/cache apply -f -`); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// endpoints polls until the kubernetes Service routes to exactly these hosts' API servers.
func (c *cluster) endpoints(t *testing.T, host string, of ...string) {
	t.Helper()
	var want []string
	for _, h := range of {
		want = append(want, c.address(t, h))
	}
	eventually(t, "the Service kubernetes leads to "+strings.Join(of, ", "), func() error {
		out, err := c.tryKubectl(t, host, "get", "endpointslices", "--namespace=default", "--selector=kubernetes.io/service-name=kubernetes",
			"--output=jsonpath={.items[*].endpoints[*].addresses[*]}")
		if err == nil && !same(strings.Fields(out), want) {
			err = fmt.Errorf("it leads to %s", out)
		}
		return err
	})
}

// nodesReady polls until exactly these nodes are Ready.
func (c *cluster) nodesReady(t *testing.T, through string, want ...string) {
	t.Helper()
	eventually(t, "nodes are Ready", func() error {
		out, err := c.tryKubectl(t, through, "get", "nodes", "-o",
			`jsonpath={range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}`)
		if err != nil {
			return err
		}
		var ready []string
		for line := range strings.Lines(out) {
			if name, ok := strings.CutSuffix(strings.TrimSpace(line), " True"); ok {
				ready = append(ready, name)
			}
		}
		if !same(ready, want) {
			return fmt.Errorf("Ready are %v, not %v:\n%s", ready, want, out)
		}
		return nil
	})
}

const etcdctl = `exec timeout 60 /opt/quorate/bin/etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt --cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt --key=/etc/kubernetes/pki/etcd/healthcheck-client.key "$@"`

// members queries a host's etcd member for the names of the voters and learners, and for its cluster ID.
func (c *cluster) members(t *testing.T, host string) (voters, learners []string, id uint64, err error) {
	t.Helper()
	out, err := c.try(t.Context(), host, etcdctl, "member", "list", "-w", "json")
	if err != nil {
		return nil, nil, 0, err
	}
	var list struct {
		Header  struct{ Cluster_id uint64 }
		Members []struct {
			Name      string
			IsLearner bool
		}
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return nil, nil, 0, fmt.Errorf("%w in %s", err, out)
	}
	for _, m := range list.Members {
		if m.IsLearner {
			learners = append(learners, m.Name)
		} else {
			voters = append(voters, m.Name)
		}
	}
	return voters, learners, list.Header.Cluster_id, nil
}

// oneEtcd polls until the hosts are healthy voters, and the only members, of one etcd cluster.
func (c *cluster) oneEtcd(t *testing.T, want ...string) {
	t.Helper()
	eventually(t, "one healthy etcd", func() error {
		ids := map[uint64]bool{}
		for _, h := range want {
			voters, learners, id, err := c.members(t, h)
			if err != nil {
				return err
			}
			if !same(voters, want) || len(learners) > 0 {
				return fmt.Errorf("%s: voters %v, learners %v; want %v", h, voters, learners, want)
			}
			ids[id] = true
			if _, err := c.try(t.Context(), h, etcdctl, "endpoint", "health"); err != nil {
				return err
			}
		}
		if len(ids) != 1 {
			return fmt.Errorf("%d cluster ids: %v", len(ids), ids)
		}
		return nil
	})
}

// oneCA fails the test unless all hosts have the same CA certificate, and all control plane nodes the same keys. It returns the
// certificate's checksum.
func (c *cluster) oneCA(t *testing.T) string {
	t.Helper()
	prints := map[string]string{}
	for _, h := range c.of("") {
		prints[c.on(t, h, `sha256sum </etc/kubernetes/pki/ca.crt`)] = h
	}
	if len(prints) != 1 {
		t.Fatalf("%d CAs on the hosts: %v", len(prints), prints)
	}
	keys := map[string]string{}
	for _, h := range c.controlPlanes() {
		keys[c.on(t, h, `cat /etc/kubernetes/pki/ca.key /etc/kubernetes/pki/sa.key /etc/kubernetes/pki/encryption.yaml | sha256sum`)] = h
	}
	if len(keys) != 1 {
		t.Fatalf("%d sets of keys: %v", len(keys), keys)
	}
	for print := range prints {
		return print
	}
	return ""
}

// doorOpen sends one request on a new connection through a host's node-local load balancer.
func (c *cluster) doorOpen(t *testing.T, host string) error {
	t.Helper()
	out, err := c.try(t.Context(), host, `curl -sS --fail -m 5 --cacert /etc/kubernetes/pki/ca.crt \
	--resolve kubernetes:8443:127.0.0.1 https://kubernetes:8443/readyz`) // kubeadm's certificates lack the loopback address
	if err == nil && out != "ok" {
		err = fmt.Errorf("readyz says %q", out)
	}
	return err
}

// doorsSteady polls until 20 new connections in a row succeed on every host.
func (c *cluster) doorsSteady(t *testing.T, hosts ...string) {
	t.Helper()
	for _, h := range hosts {
		eventually(t, h+": 20 successes in a row through its front door", func() error {
			for range 20 {
				if err := c.doorOpen(t, h); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// without returns a copy of list without one.
func without(list []string, one string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return s == one })
}
