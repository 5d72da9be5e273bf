package podnetwork

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestPluginPoliciesExcuseOnlyTheirPods(t *testing.T) {
	for name, c := range map[string]struct{ namespace, selector, fails, want string }{
		"other namespace":   {"shop", "", "a>c b>c c>a c>b c>dns c>api", "a: b: c:EE"},
		"cluster-wide":      {"", "", "c>a", "a: b: c:U"},
		"source":            {"web", "", "b>api c>api", "a: b:U c:E"},
		"destination":       {"web", "", "a>b c>b", "a:U b: c:U"},
		"DNS":               {"kube-system", "", "b>dns b>api", "a: b:EU c:"},
		"Calico's operator": {"kube-system", "k8s-app == 'kube-dns'", "c>a c>dns", "a: b: c:EU"},
		"list of apps":      {"kube-system", "k8s-app in { 'kube-dns', 'coredns' }", "c>a", "a: b: c:E"},
		"wider selector":    {"kube-system", "k8s-app == 'kube-dns' || all()", "c>a", "a: b: c:U"},
	} {
		j := healthy()
		for i, namespace := range []string{"kube-system", "web", "kube-system"} {
			j.tested[i].pod.Namespace = namespace
			j.tested[i].fresh = false
		}
		j.pluginPolicies = pluginPolicies(t.Context(), func(_ context.Context, path string, _ map[string]string) ([]byte, error) {
			if !strings.Contains(path, "calico") {
				return []byte("{}"), nil
			}
			return fmt.Appendf(nil, `{"items": [{"metadata": {"namespace": %q}, "spec": {"selector": %q}}]}`, c.namespace, c.selector), nil
		})

		if got, text := verdicts(j, c.fails); got != c.want {
			t.Errorf("%s: got %q, want %q:\n%s", name, got, c.want, text)
		}
	}
}

func TestPolicyDoesNotExcuseANodeIfOtherTestPodsConnect(t *testing.T) {
	for fails, want := range map[string]string{
		"a>c b>c c>a c>b":         "a: b: c:EE",
		"a>b a>c b>a b>c c>a c>b": "a:UU b:UU c:UU",
	} {
		j := healthy()
		j.pluginPolicies = []pluginPolicy{{kind: "globalnetworkpolicies"}}

		if got, text := verdicts(j, fails); got != want {
			t.Errorf("%s: got %q, want %q:\n%s", fails, got, want, text)
		}
	}
}
