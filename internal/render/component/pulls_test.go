package component_test

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
	"quorate.dev/quorate/internal/util/testenv"
)

func TestImagePulls(t *testing.T) {
	in := componenttest.Prod("cp1")
	in.RuntimeDropIns = "1"
	in.Spec.ImagePulls = &spec.ImagePulls{Proxy: "http://proxy.test", NoProxy: []string{".corp.test"},
		Mirrors: map[string]spec.Values{"docker.io": {"https://hub.test/v2/docker"}}}
	s := testenv.Must(component.Containerd(in))
	testenv.Contains(t, s.Unit, "HTTPS_PROXY=http://proxy.test")
	testenv.Contains(t, string(s.Files[0].Content), "https://hub.test/v2/docker", "override_path")
	testenv.Contains(t, string(s.Files[1].Content), "NO_PROXY=.corp.test,", in.Spec.Network.ServiceCIDR, in.Self.Address)
	testenv.Contains(t, string(s.Files[2].Content), "version = 3\nimports = ['/etc/containerd/conf.d/*.toml']")
	if in.Nodes = in.Nodes[:1]; testenv.Must(component.Containerd(in)).Stamp() != s.Stamp() {
		t.Error("removing a node restarts containerd")
	}
	if in.RuntimeDropIns = "2"; testenv.Must(component.Containerd(in)).Stamp() == s.Stamp() {
		t.Error("a changed drop-in does not restart containerd")
	}
}
