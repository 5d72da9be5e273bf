package component_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/render/component"
	"quorate.dev/quorate/internal/render/component/componenttest"
)

var renderers = map[string]component.Renderer{
	"containerd":              component.Containerd,
	"kube-apiserver":          component.APIServer,
	"kube-controller-manager": component.ControllerManager,
	"kube-scheduler":          component.Scheduler,
	"kubelet":                 component.Kubelet,
	"kube-proxy":              component.KubeProxy,
	"quorate-routes":          component.PodNetwork,
}

// dump returns a service's files as they are written to disk.
func dump(s service.Service) string {
	var b strings.Builder
	for _, f := range s.Rendered() {
		b.WriteString("==> " + f.Path + "\n" + strings.TrimSuffix(string(f.Content), "\n") + "\n")
	}
	b.WriteString("==> certificates: " + strings.Join(s.Certs, " ") + "\n")
	for _, v := range s.Verify {
		b.WriteString("==> verify: " + strings.Join(v, " ") + "\n")
	}
	return b.String()
}

// TestSecurityLevels checks the effect of spec.security on the rendered components.
func TestSecurityLevels(t *testing.T) {
	for _, level := range []string{"baseline", "restricted"} {
		in := componenttest.Prod("cp1")
		in.Spec.Security = level
		var out strings.Builder
		for _, name := range []string{"kube-apiserver", "kubelet"} {
			s, err := renderers[name](in)
			if err != nil {
				t.Fatal(err)
			}
			out.WriteString(dump(s))
		}
		componenttest.Golden(t, "security."+level+".txt", out.String())
	}
}

// The level privileged is equivalent to the default, and restarts nothing.
func TestPrivilegedIsTheDefault(t *testing.T) {
	in := componenttest.Prod("cp1")
	was := mustRender(t, component.APIServer, in)
	in.Spec.Security = spec.SecurityPrivileged
	if is, err := component.APIServer(in); err != nil || is.Stamp() != was.Stamp() {
		t.Errorf("another stamp (%v)", err)
	}
}

func TestServices(t *testing.T) {
	for name, render := range renderers {
		for _, self := range []string{"cp1", "w1"} {
			s := mustRender(t, render, componenttest.Prod(self))
			if s.Name != name {
				t.Errorf("%s is named %s", name, s.Name)
			}
			componenttest.Golden(t, s.Name+"."+self+".txt", dump(s))
		}
	}
}

// An IPv6 gateway responds to the first pod at once. With IPv4, the plugin creates the bridge, so that the unit does not change.
func TestGatewayIsThereFirst(t *testing.T) {
	for second, want := range map[string]bool{"": false, "fd00:10:244:3::/64": true} {
		in := componenttest.Prod("w1")
		if in.Self.SecondPodCIDR = second; want {
			in.Spec.Network.PodCIDR += ",fd00:10:244::/48"
		}
		s, err := component.PodNetwork(in)
		if err != nil || strings.Contains(s.Unit, "cni0") != want || strings.Contains(s.Unit, " fd00:10:244:3::1/64 dev cni0 nodad") != want {
			t.Errorf("%q: %v\n%s", second, err, s.Unit)
		}
	}
}
