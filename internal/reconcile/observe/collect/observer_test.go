package collect

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/testenv"
)

// Even the first observation covers the files that quorate manages on a new machine with an adopted host's name.
func TestNewMachineWithAdoptedName(t *testing.T) {
	var probes string
	o, _ := observer(t, func(ctx context.Context, c host.Cmd, in []byte) (host.Result, error) {
		probes += fmt.Sprint(c.Args, string(in))
		return observetest.Answers()(ctx, c, in)
	})
	o.File.Spec.Kubernetes.Flavour, o.File.Spec.Adopted = spec.FlavourKubeadm, &spec.Adopted{From: "kubeadm", Hosts: []string{"cp3"}}
	_, err := o.Observe(t.Context())
	testenv.Check(t, err)
	if !strings.Contains(probes, "/etc/containerd/config.toml") {
		t.Error("containerd's configuration was not inspected")
	}
}
