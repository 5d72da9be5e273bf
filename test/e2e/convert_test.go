//go:build lab

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/config/spec"
)

// testConvert starts with a kubeadm-flavour cluster without an endpoint, whose workers use the address of its only control plane node. It
// grows that to three nodes behind an endpoint, with traffic to both the old address and the endpoint, and verifies the clients'
// configuration and connections. The cluster must then survive the loss of the first node.
func testConvert(t *testing.T, c *cluster) {
	endpoint := c.lone(t, spec.FlavourKubeadm)
	old := c.address(t, "cp1")
	u := c.usersOf(t, old+":6443", old, "w1", "w2")

	c.edit(t, func(f *spec.Cluster) {
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = endpoint, spec.LoadBalancer{Kind: spec.NginxBalancer}
	})
	c.only(t, "cp1", "cp2", "cp3", "w1", "w2")
	t.Log(c.plan(t).want(t, 2).says(t, "point admin.conf to the endpoint", "restart the kube-proxy pod").out)
	begun := time.Now()
	c.probed(t)
	for _, f := range u.stop(begun) {
		if t.Log(f); f.Responses == 0 {
			t.Errorf("%s: it had no answer at the old address", f)
		}
	}
	c.oneEtcd(t, "cp1", "cp2", "cp3")
	c.converted(t, endpoint, old)

	t.Log("the first control plane is lost")
	c.power(t, "cp1", false)
	c.deployed(t, "w1", "after")
	c.on(t, "w2", `kubeadm reset -f 2>&1 && nft delete table ip kube-proxy && nft delete table ip6 kube-proxy`)
	c.awaitKubectl(t, "the node is deleted", "w1", "delete", "node", "w2", "--ignore-not-found")
	c.join(t, "w2", run(t, c.dir, "token", "create", "--for", "1h", "-f", c.File).want(t, 0).out)
	c.nodeReady(t, "w1", "w2")
}

// lone creates a cluster of one control plane node and two workers without an endpoint. It returns the endpoint that the file had.
func (c *cluster) lone(t *testing.T, flavour string) (endpoint string) {
	t.Helper()
	c.only(t, "cp1", "w1", "w2")
	c.edit(t, func(f *spec.Cluster) {
		f.Spec.Kubernetes.Flavour, endpoint = flavour, f.Spec.ControlPlaneEndpoint
		f.Spec.ControlPlaneEndpoint, f.Spec.LoadBalancer = "", spec.LoadBalancer{Kind: spec.NoBalancer}
		f.Spec.CertSANs = []string{"cluster.example.com", "203.0.113.7"}
	})
	c.converge(t)
	run(t, c.dir, "status", "-f", c.File).want(t, 0).says(t, "cp1 is the only control plane", "no endpoint and no load balancer",
		"https://"+c.address(t, "cp1")+":6443")
	if out := c.on(t, "w1", `grep server: /etc/kubernetes/kubelet.conf; ls /etc/quorate/nginx 2>/dev/null || true`); !strings.HasSuffix(out,
		"https://"+c.address(t, "cp1")+":6443") {
		t.Errorf("w1 has %s", out)
	}
	return endpoint
}

// converted fails the test unless all client configuration names the endpoint, and all running clients are connected to it.
func (c *cluster) converted(t *testing.T, endpoint, old string) {
	t.Helper()
	name, _, _ := strings.Cut(endpoint, ":")
	for _, h := range c.controlPlanes() {
		served := c.served(t, h, "6443")
		for _, san := range []string{name, "cluster.example.com", "203.0.113.7", "kubernetes", old, c.address(t, "cp2"), c.address(t, "cp3")} {
			if err := served.VerifyHostname(san); err != nil {
				t.Errorf("%s: %v", h, err)
			}
		}
		if out := c.on(t, h, `grep server: /etc/kubernetes/admin.conf`); !strings.HasSuffix(out, "https://"+endpoint) {
			t.Errorf("%s: admin.conf has %s", h, out)
		}
	}
	for what, of := range map[string][3]string{
		"kubeadm-config": {"kube-system", `{.data.ClusterConfiguration}`, "controlPlaneEndpoint: " + endpoint},
		"cluster-info":   {"kube-public", `{.data.kubeconfig}`, "server: https://" + endpoint},
		"kube-proxy":     {"kube-system", `{.data.kubeconfig\.conf}`, "server: https://" + endpoint},
	} {
		if out := c.kubectl(t, "w1", "-n", of[0], "get", "configmap", what, "-o", "jsonpath="+of[1]); !strings.Contains(out, of[2]+"\n") {
			t.Errorf("%s has no %q:\n%s", what, of[2], out)
		}
	}
	for _, h := range c.of("") {
		eventually(t, h+" is connected to the endpoint", func() error {
			out, err := c.try(t.Context(), h, `ss -Htnp state established | sed -n 's/.* \([0-9.]*:[0-9]*\) *users:(("\(kubelet\|kube-proxy\)",.*/\2 \1/p'`)
			if err != nil {
				return err
			}
			uses := map[string][]string{}
			for line := range strings.Lines(out) {
				if who, to, _ := strings.Cut(strings.TrimSpace(line), " "); strings.HasSuffix(to, ":8443") || strings.HasSuffix(to, ":6443") {
					uses[who] = append(uses[who], to)
				}
			}
			for who, to := range uses {
				want := "127.0.0.1:8443"
				if who == "kubelet" && slices.Contains(c.controlPlanes(), h) {
					want = "127.0.0.1:6443" // its own API server
				}
				if len(without(to, want)) > 0 {
					return fmt.Errorf("%s is connected to %v", who, to)
				}
			}
			if len(uses["kubelet"]) == 0 || len(uses["kube-proxy"]) == 0 {
				return fmt.Errorf("only %v was seen", uses)
			}
			return nil
		})
	}
}

// deployed creates a Deployment and waits until its pods are available.
func (c *cluster) deployed(t *testing.T, through, name string) {
	t.Helper()
	for _, h := range c.workers() {
		c.on(t, h, `/opt/quorate/bin/ctr -n k8s.io images import --local "$1" >/dev/null`, images)
	}
	eventually(t, "a new Deployment is made", func() error {
		out, err := c.tryKubectl(t, through, "create", "deployment", name, "--image="+testImage, "--replicas=2")
		if err != nil && strings.Contains(err.Error(), "already exists") {
			return nil
		} else if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	c.awaitKubectlOutput(t, "its pods are available", "2", through, "get", "deployment", name, "-o", `jsonpath={.status.availableReplicas}`)
}

// nodeReady polls until a node is Ready.
func (c *cluster) nodeReady(t *testing.T, through, name string) {
	t.Helper()
	c.awaitKubectlOutput(t, name+" is Ready", "True", through, "get", "node", name, "-o",
		`jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
}
