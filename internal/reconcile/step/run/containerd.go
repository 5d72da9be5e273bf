package run

import (
	"errors"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/step/precond"
)

var containerd = traits{
	group:       foundation,
	uncertified: true,
	stays:       true,
	ready: func(s Step, c model.Cluster, h model.Host) error {
		if h.Components[model.Containerd].Disk.Is("") {
			return s.AfterAPI(c)
		}
		if h.Origin == model.FoundUnits && !h.Runs(model.Containerd) && !precond.HasPods(s.Want) {
			return s.requiredUnitsReady(c, h)
		}
		return nil
	},
}

// requiredUnitsReady is the precondition for starting a hand-written unit of a runtime. That may require another unit, such as flanneld,
// which needs its certificate and the control plane. systemd does not retry a start whose dependency has failed.
func (s Step) requiredUnitsReady(c model.Cluster, h model.Host) error {
	if h.ExpiredCerts && !model.Same(h.Certs, s.Want.Certs) && precond.CanIssue(s.Host, c) == nil {
		return errors.New("its expired certificates have not been renewed yet")
	}
	if len(c.Serving()) == 0 {
		return precond.NoAPI(c, " yet")
	}
	return nil
}
