package status

import (
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// Without workers, no kubelet uses the endpoint, but kubectl and kube-proxy do.
func TestOnlyKubeVIPIsASinglePointOfFailure(t *testing.T) {
	c := steptest.MadeBy(steptest.KubeadmOutside, "cp1 cp2 cp3", "")
	c.KubeVIP.Address = "192.0.2.100"
	c.Edit("cp1", func(h *model.Host) { h.KubeVIP.Running = true })
	s := Status{Tolerance: tolerance(c, c.Health())}
	s.fixedClients(c, c.Health())
	testenv.Contains(t, s.Tolerance, "losing cp1 cuts off clients of 192.0.2.100")
}
