package component_test

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/pki/kubeconfig"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

// mustRender calls a renderer with inputs that are valid.
func mustRender[T any](t *testing.T, render func(component.Inputs) (T, error), in component.Inputs) T {
	t.Helper()
	out, err := render(in)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func content(t *testing.T, s service.Service, path string) string {
	t.Helper()
	for _, f := range s.Rendered() {
		if f.Path == path {
			return string(f.Content)
		}
	}
	t.Fatalf("%s has no %s", s.Name, path)
	return ""
}

func TestUserConfiguration(t *testing.T) {
	c := componenttest.Prod("w1")
	c.Spec.KubeletConfiguration = map[string]any{"failCgroupV1": false, "maxPods": 0, "resolvConf": "",
		"authentication": map[string]any{"webhook": map[string]any{"cacheTTL": "1m0s"}}}
	s := mustRender(t, component.Kubelet, c)
	got := content(t, s, "/var/lib/kubelet/config.yaml")
	testenv.Contains(t, got, "failCgroupV1: false", "maxPods: 0", `resolvConf: ""`, "    cacheTTL: 1m0s\n    enabled: true")
	c.Spec.KubeletConfiguration = map[string]any{"maxPodz": 3}
	if _, err := component.Kubelet(c); err == nil || !strings.Contains(err.Error(), "spec.kubeletConfiguration") ||
		!strings.Contains(err.Error(), "maxPodz") {
		t.Errorf("an unknown key: %v", err)
	}
	c.Spec.KubeProxyConfiguration = map[string]any{"conntrack": map[string]any{"maxPerCore": 0}}
	s = mustRender(t, component.KubeProxy, c)
	if got := content(t, s, "/var/lib/kube-proxy/config.yaml"); !strings.Contains(got, "maxPerCore: 0") {
		t.Error(got)
	}
}

func TestFacts(t *testing.T) {
	c := componenttest.Prod("cp3") // a control plane node that is also a worker
	c.CgroupV1, c.ResolvConf = true, "/run/systemd/resolve/resolv.conf"
	s := mustRender(t, component.Kubelet, c)
	got := content(t, s, "/var/lib/kubelet/config.yaml")
	if !strings.Contains(got, "failCgroupV1: false") || !strings.Contains(got, "resolvConf: /run/systemd/resolve/resolv.conf") ||
		strings.Contains(got, "registerWithTaints") {
		t.Error(got)
	}
}

func TestExtraArgs(t *testing.T) {
	c := componenttest.Prod("cp2")
	c.Spec.Components = map[string]spec.Component{"kube-apiserver": {ExtraArgs: map[string]spec.Values{
		"event-ttl": {"1h"}, "v": {"2"}, "feature-gates": {`A=true,B="x y"`}, "cors-allowed-origins": {`100%$`}}}}
	s := mustRender(t, component.APIServer, c)
	got := content(t, s, "/etc/systemd/system/kube-apiserver.service")
	testenv.Contains(t, got, " --event-ttl=1h ", " --v=2\n", ` "--feature-gates=A=true,B=\"x y\"" `, ` --cors-allowed-origins=100%%$$ `,
		"--etcd-servers=https://10.0.0.12:2379,https://10.0.0.11:2379,https://10.0.0.13:2379 ")
}

func TestRefusals(t *testing.T) {
	none, share, net, pause := componenttest.Prod("cp1"), componenttest.Prod("w1"), componenttest.Prod("w1"), componenttest.Prod("w1")
	none.EtcdMembers = nil
	share.Self.PodCIDR = ""
	net.Spec.Network.ServiceCIDR = "10.96.0.0"
	pause.ImagePause = ""
	for _, c := range []struct {
		render component.Renderer
		in     component.Inputs
		want   string
	}{{component.APIServer, none, "etcd"}, {component.PodNetwork, share, "w1"}, {component.Kubelet, net, "serviceCIDR"},
		{component.Containerd, pause, "pause"}} {
		if _, err := c.render(c.in); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("want an error about %s, got %v", c.want, err)
		}
	}
}

func TestKubeconfigs(t *testing.T) {
	a, err := kubeconfig.Kubeconfig("prod", "admin", "https://api.prod.internal:8443", []byte("CA"), []byte("CERT"), []byte("KEY"))
	if err != nil {
		t.Fatal(err)
	}
	b, _ := kubeconfig.Kubeconfig("lab", "admin", "https://api.lab.internal:8443", []byte("CA"), nil, nil)
	var merged []byte
	for _, add := range [][]byte{b, a, a} {
		if merged, _, err = kubeconfig.MergeKubeconfig(merged, add); err != nil {
			t.Fatal(err)
		}
	}
	c, err := clientcmd.Load(merged)
	if err != nil || len(c.Clusters) != 2 || len(c.AuthInfos) != 2 || c.CurrentContext != "admin@prod" {
		t.Errorf("%v\n%s", err, merged)
	}
	if _, _, err := kubeconfig.MergeKubeconfig([]byte("{"), a); err == nil {
		t.Error("a broken file was taken for an empty one")
	}
}

// Kubelets before 1.36 need a restart for a renewed serving certificate, unless it is self-signed.
func TestKubeletReadsOnce(t *testing.T) {
	for version, once := range map[string]int{"v1.34.3": 1, "v1.35.12": 1, "v1.36.0": 0, "v1.37.1": 0} {
		in := componenttest.Prod("cp1")
		in.Spec.Kubernetes.Version = version
		s, err := component.Kubelet(in)
		if err != nil || len(s.Once) != once {
			t.Errorf("%s: %q, %v", version, s.Once, err)
		}
	}
}

func TestOnlyKnownKubeletFieldsAreWritten(t *testing.T) {
	for field, known := range map[string]bool{"defaultPodSysctls": true, "defaultPodLimits": false} {
		in := componenttest.Prod("cp1")
		in.Spec.KubeletConfiguration = map[string]any{field: map[string]any{"net.core.somaxconn": "1024"}}
		s, err := component.Kubelet(in)
		if (err == nil) != known || known && !slices.ContainsFunc(s.Files, func(f service.File) bool {
			return strings.Contains(string(f.Content), field)
		}) {
			t.Errorf("%s: %v", field, err)
		}
	}
}
