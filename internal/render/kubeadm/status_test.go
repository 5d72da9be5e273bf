package kubeadm

import (
	"testing"
)

func TestWithAPIEndpoint(t *testing.T) {
	status := func(entries string) string {
		return "apiEndpoints:\n" + entries + "apiVersion: kubeadm.k8s.io/v1beta2\nkind: ClusterStatus\n"
	}
	const a = "  a:\n    advertiseAddress: 192.0.2.1\n    bindPort: 6443\n"
	const b = "  b:\n    advertiseAddress: 192.0.2.2\n    bindPort: 6443\n"
	for _, c := range []struct{ from, address, want string }{
		{status(a), "192.0.2.2", status(a + b)}, {status(a + b), "", status(a)}, {status(""), "192.0.2.2", status(b)}, {"", "192.0.2.2", ""},
	} {
		if got, err := WithAPIEndpoint([]byte(c.from), "b", c.address, "6443"); err != nil || string(got) != c.want {
			t.Errorf("%q with %q: %q, %v", c.from, c.address, got, err)
		}
	}
}
