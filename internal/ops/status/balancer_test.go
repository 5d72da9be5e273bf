package status

import (
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
)

// The reported times come from the values that configure the health checks and pings.
func TestBalancerText(t *testing.T) {
	const election = "; if it was the etcd leader, the election takes up to 2 s, and writes sent during it "
	for _, c := range []struct {
		kind, flavour, flag, want string
	}{
		{"nginx", "systemd", "", "if an API server's host fails, the cluster's own clients notice within 10 s, and others after their own " +
			"timeouts (nginx has no health checks)" + election + "may time out"},
		{"builtin", "systemd", "", "if an API server's host fails, clients should fail over in about 0.75 s (builtin, checks every " +
			"0.25 s)" + election + "may fail\n  if only etcd fails on a host, connections to its API server are closed " +
			"within 1 s"},
		{"builtin", "systemd", "2s", "if an API server's host fails, clients should fail over in about 0.75 s (builtin, checks every " +
			"0.25 s)" + election + "may fail\n  if only etcd fails on a host, connections to its API server are closed " +
			"within 1 s"},
		{"builtin", "kubeadm", "", "if an API server's host fails, clients should fail over in about 0.75 s (builtin, checks every 0.25 s)" +
			election + "may time out\n  if only etcd fails on a host, connections to its API server are closed a few at a time, starting " +
			"after 5.25 s"},
	} {
		cluster := observetest.Parse(t, spec.Init("prod"))
		cluster.File.Spec.LoadBalancer.Kind, cluster.File.Spec.Kubernetes.Flavour = c.kind, c.flavour
		if c.flag != "" {
			cluster.File.Spec.Components = map[string]spec.Component{"kube-apiserver": {
				ExtraArgs: map[string]spec.Values{"etcd-readycheck-timeout": {c.flag}}}}
		}
		g := cluster.Goal(t)
		var s Status
		s.balancer(&observe.Observation{Goal: g})
		if got := s.Balancer.text(); got != c.want {
			t.Errorf("%s, %s:\n%s\nwant\n%s", c.kind, c.flavour, got, c.want)
		}
	}
}
