//go:build lab

package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/util/testenv"
)

const etcdPatch = `[{op: replace, path: /spec/containers/0/resources/requests/cpu, value: 120m}]`

// testKubeadmCustom checks that customizations take effect, both at creation and after an edit: flags, environment, volumes, patches, the
// scheduler's configuration and the settings of one kubelet.
func testKubeadmCustom(t *testing.T, c *cluster) {
	for _, h := range c.controlPlanes() {
		c.on(t, h, `mkdir /etc/webhook && echo one >/etc/webhook/conf && echo 'nameserver 192.0.2.53' >/etc/resolv-pods.conf`)
	}
	c.edit(t, customised)
	c.patches(t, map[string]string{
		"etcd+json.yaml":             etcdPatch,
		"kube-apiserver0+merge.yaml": `metadata: {annotations: {example.com/owner: ops}}`,
		"kube-scheduler.yaml":        `spec: {containers: [{name: kube-scheduler, resources: {requests: {cpu: 60m}}}]}`,
		"kubeletconfiguration.yaml":  `podsPerCore: 30`,
		"corednsdeployment.yaml":     `spec: {template: {metadata: {annotations: {example.com/owner: dns}}}}`,
	})
	c.converge(t)
	for _, h := range c.controlPlanes() {
		c.startedWith(t, h, "etcd", []string{"--max-request-bytes=2097152"}, "GOGC=90")
		c.startedWith(t, h, "kube-apiserver", []string{"--oidc-required-claim=team=ops", "--oidc-required-claim=hall=a"}, "GOMEMLIMIT=3GiB")
		c.startedWith(t, h, "kube-controller-manager", []string{"--concurrent-gc-syncs=10"})
		if got := c.on(t, h, `cat /proc/$(pidof kube-apiserver)/root/etc/webhook/conf; ls -d /var/lib/scratch`); got != "one\n/var/lib/scratch" {
			t.Errorf("%s: the API server's volumes: %s", h, got)
		}
		c.pod(t, h, "etcd", `{.spec.containers[0].resources.requests.cpu}`, "120m")
		c.pod(t, h, "kube-apiserver", `{.metadata.annotations.example\.com/owner}`, "ops")
		c.pod(t, h, "kube-scheduler", `{.spec.containers[0].resources.requests.cpu}`, "60m")
	}
	c.dnsOwner(t, "dns")
	c.scheduledBy(t, "packed")
	c.kubeletHas(t, "cp1", 110, 30, "/etc/resolv.conf")
	c.kubeletHas(t, "cp3", 42, 30, "/etc/resolv-pods.conf")

	t.Log("all of it is edited, but for etcd: each of its pods takes a while to be replaced")
	c.edit(t, func(f *spec.Cluster) {
		s := f.Spec.Components
		s["kube-apiserver"].ExtraArgs["oidc-required-claim"] = spec.Values{"hall=b", "team=ops"}
		api := s["kube-apiserver"]
		api.ExtraEnvs, api.ExtraVolumes = []spec.Env{{Name: "GOMEMLIMIT", Value: "2GiB"}}, api.ExtraVolumes[:1]
		s["kube-apiserver"] = api
		delete(s, "kube-controller-manager")
		f.Spec.KubeSchedulerConfiguration = profiles("spread")
		f.Spec.Hosts[2].Kubelet = &spec.HostKubelet{ExtraArgs: map[string]spec.Values{"max-pods": {"43"}}}
	})
	c.patches(t, map[string]string{"etcd+json.yaml": etcdPatch, "kube-apiserver0+merge.yaml": `metadata: {annotations: {example.com/owner: dev}}`})
	c.converge(t)
	for _, h := range c.controlPlanes() {
		c.startedWith(t, h, "kube-apiserver", []string{"--oidc-required-claim=hall=b", "--oidc-required-claim=team=ops"}, "GOMEMLIMIT=2GiB")
		if got := c.on(t, h, `tr '\0' '\n' </proc/$(pidof kube-controller-manager)/cmdline`); strings.Contains(got, "concurrent-gc-syncs") {
			t.Errorf("%s: the controller manager still has the flag:\n%s", h, got)
		}
		if got := c.on(t, h, `grep -c /var/lib/scratch /etc/kubernetes/manifests/kube-apiserver.yaml || true`); got != "0" {
			t.Errorf("%s: the API server still has the volume that left the file", h)
		}
		c.pod(t, h, "etcd", `{.spec.containers[0].resources.requests.cpu}`, "120m")
		c.pod(t, h, "kube-apiserver", `{.metadata.annotations.example\.com/owner}`, "dev")
		c.pod(t, h, "kube-scheduler", `{.spec.containers[0].resources.requests.cpu}`, "100m")
	}
	c.dnsOwner(t, "")
	c.scheduledBy(t, "spread")
	c.kubeletHas(t, "cp3", 43, 0, "/etc/resolv.conf")
	c.oneEtcd(t, c.controlPlanes()...)
	c.nodesReady(t, "cp1", c.of("")...)
}

// customised adds customizations to every part of a cluster file.
func customised(f *spec.Cluster) {
	f.Spec.Kubernetes.Flavour = spec.FlavourKubeadm
	f.Spec.PatchesFolder = "patches"
	f.Spec.Components = map[string]spec.Component{
		"etcd": {ExtraArgs: map[string]spec.Values{"max-request-bytes": {"2097152"}}, ExtraEnvs: []spec.Env{{Name: "GOGC", Value: "90"}}},
		"kube-apiserver": {
			ExtraArgs: map[string]spec.Values{"oidc-issuer-url": {"https://id.example.com"}, "oidc-client-id": {"kubernetes"},
				"oidc-required-claim": {"team=ops", "hall=a"}},
			ExtraEnvs: []spec.Env{{Name: "GOMEMLIMIT", Value: "3GiB"}},
			ExtraVolumes: []spec.Volume{{Name: "webhook", HostPath: "/etc/webhook", MountPath: "/etc/webhook", ReadOnly: true, PathType: "Directory"},
				{Name: "scratch", HostPath: "/var/lib/scratch", MountPath: "/scratch", PathType: "DirectoryOrCreate"}},
		},
		"kube-controller-manager": {ExtraArgs: map[string]spec.Values{"concurrent-gc-syncs": {"10"}}},
	}
	f.Spec.KubeSchedulerConfiguration = profiles("packed")
	f.Spec.Hosts[2].Kubelet = &spec.HostKubelet{ExtraArgs: map[string]spec.Values{"max-pods": {"42"}}, ResolvConf: "/etc/resolv-pods.conf"}
}

// profiles returns a configuration with the default scheduler profile and one more.
func profiles(name string) map[string]any {
	return map[string]any{"profiles": []any{map[string]any{"schedulerName": "default-scheduler"}, map[string]any{"schedulerName": name}}}
}

// patches replaces the contents of the cluster's patches directory.
func (c *cluster) patches(t *testing.T, files map[string]string) {
	t.Helper()
	dir := filepath.Join(filepath.Dir(c.File), "patches")
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		testenv.WriteFile(t, filepath.Join(dir, name), text+"\n", 0o644)
	}
}

// startedWith checks that a component's process has the given flags, in order, and environment variables.
func (c *cluster) startedWith(t *testing.T, host, name string, flags []string, env ...string) {
	t.Helper()
	got := c.on(t, host, `p=$(pidof "$1"); tr '\0' '\n' </proc/$p/cmdline; echo; tr '\0' '\n' </proc/$p/environ`, name)
	args, vars, _ := strings.Cut(got, "\n\n")
	for _, f := range flags {
		_, rest, found := strings.Cut("\n"+args+"\n", "\n"+f+"\n")
		if !found {
			t.Errorf("%s: %s runs without %s, or not in this order:\n%s", host, name, f, got)
		}
		args = rest
	}
	for _, e := range env {
		if !strings.Contains("\n"+vars+"\n", "\n"+e+"\n") {
			t.Errorf("%s: %s has no %s in its environment:\n%s", host, name, e, vars)
		}
	}
}

// pod waits for a field of a static pod in the API, which lags the manifest by a few seconds.
func (c *cluster) pod(t *testing.T, host, component, path, want string) {
	t.Helper()
	c.awaitKubectlOutput(t, host+": the patch of "+component, want, host, "-n", "kube-system", "get", "pod", component+"-"+host, "-o",
		"jsonpath="+path)
}

// scheduledBy checks that a pod which names this scheduler is scheduled.
func (c *cluster) scheduledBy(t *testing.T, name string) {
	t.Helper()
	c.kubectl(t, "cp1", "run", name, "--image=localhost/none", "--overrides",
		`{"spec": {"schedulerName": "`+name+`", "tolerations": [{"operator": "Exists"}]}}`)
	eventually(t, "the scheduler "+name+" works", func() error {
		if node := c.kubectl(t, "cp1", "get", "pod", name, "-o", "jsonpath={.spec.nodeName}"); node == "" {
			return errors.New("the pod has no node")
		}
		return nil
	})
	c.kubectl(t, "cp1", "delete", "pod", name, "--now")
}

// dnsOwner checks the annotation that a patch sets on CoreDNS's pods.
func (c *cluster) dnsOwner(t *testing.T, want string) {
	t.Helper()
	if got := c.kubectl(t, "cp1", "-n", "kube-system", "get", "deployment", "coredns", "-o",
		`jsonpath={.spec.template.metadata.annotations.example\.com/owner}`); got != want {
		t.Errorf("CoreDNS is annotated with %q, want %q", got, want)
	}
}

// kubeletHas checks some settings of a running kubelet.
func (c *cluster) kubeletHas(t *testing.T, host string, pods, perCore int, resolvConf string) {
	t.Helper()
	var got struct {
		Kubelet struct {
			MaxPods    int    `json:"maxPods"`
			PerCore    int    `json:"podsPerCore"`
			ResolvConf string `json:"resolvConf"`
		} `json:"kubeletconfig"`
	}
	out := c.kubectl(t, "cp1", "get", "--raw", "/api/v1/nodes/"+host+"/proxy/configz")
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if k := got.Kubelet; k.MaxPods != pods || k.PerCore != perCore || k.ResolvConf != resolvConf {
		t.Errorf("%s: the kubelet has %+v, want %d pods, %d for a core, and %s", host, k, pods, perCore, resolvConf)
	}
}
