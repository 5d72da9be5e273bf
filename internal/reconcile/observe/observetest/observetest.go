package observetest

import (
	"context"
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/host/hosttest"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// Answers returns a handler that responds to a probe with only the given frames, as pairs of name and content.
func Answers(parts ...string) hosttest.Handler {
	return func(_ context.Context, _ host.Cmd, in []byte) (host.Result, error) {
		return hosttest.Framed(in, append([]string{"boot", ""}, parts...)...)
	}
}

// Cluster holds the inputs of a goal.
type Cluster struct {
	File      *spec.Cluster
	Artifacts goal.Artifacts
}

// Three returns a cluster with the control plane nodes cp1 to cp3.
func Three(t *testing.T) Cluster {
	t.Helper()
	text := "apiVersion: quorate.dev/v1alpha1\nkind: Cluster\nmetadata: {name: prod}\nspec:\n  kubernetes: {version: v1.36.3}\n  " +
		"controlPlaneEndpoint: api.prod.example:8443\n  hosts:\n"
	for i := 1; i <= 3; i++ {
		text += fmt.Sprintf("    - {name: cp%d, address: 192.0.2.%d, roles: [control-plane]}\n", i, i)
	}
	return Parse(t, []byte(text))
}

// Parse returns the cluster that a valid cluster file describes, with the default versions for its Kubernetes.
func Parse(t *testing.T, text []byte) Cluster {
	t.Helper()
	file, _, err := spec.Parse("t.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	versions, err := artifact.Resolve(file.Spec.Kubernetes.Version, nil)
	if err != nil {
		t.Fatal(err)
	}
	return Cluster{file, goal.Artifacts{Versions: versions}}
}

// Goal returns the cluster's goal when nothing is known about its hosts.
func (c Cluster) Goal(t *testing.T) *goal.Goal {
	t.Helper()
	g, err := goal.Build(c.File, c.Artifacts, nil)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// Outside returns the goal of a cluster behind an external load balancer.
func Outside(t *testing.T, endpoint string) *goal.Goal {
	t.Helper()
	o := Three(t)
	o.File.Spec.LoadBalancer.Kind, o.File.Spec.ControlPlaneEndpoint = spec.ExternalBalancer, endpoint
	return o.Goal(t)
}
