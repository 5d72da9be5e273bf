package doctor

import (
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// expiredCertificates reports those that a host's components need in order to connect again after a reboot. Their open connections
// outlast the expiry, so the host may look healthy until then.
func (s *Seen) expiredCertificates(id model.HostID) []fault {
	now := time.Now()
	for _, e := range s.ExpiriesOn(id, now) {
		needed := e.Kind != observe.UserExpiry && e.Path != s.Facts[id].Inventory.Kubelet(s.Goal.Layout.Kubelet).ServerPEM()
		if needed && now.After(e.NotAfter) {
			return []fault{{problem: e.What + " " + e.When(now), fix: e.Fix, fails: func(p planned) bool { return p.Reboots }}}
		}
	}
	return nil
}
