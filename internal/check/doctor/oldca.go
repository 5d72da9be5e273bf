package doctor

import (
	"context"
	"time"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/step/certs"
)

// oldCANotice is how long before and after the old expiry date of an extended CA its pods are checked. Those that still work after that
// do not depend on the old certificate.
const oldCANotice = 30 * 24 * time.Hour

// readOldCAPods finds the pods that may have read the Kubernetes CA's certificate before it was extended.
func (s *Seen) readOldCAPods(ctx context.Context, api *kubeapi.Client) error {
	if s.Shared == nil {
		return nil
	}
	if end, extended := s.Shared.CA.ExpiryBeforeExtension(); !extended || end.Sub(s.now).Abs() > oldCANotice {
		return nil
	}
	pods, err := api.CAReaders(ctx, s.Shared.CA)
	s.oldCAPods = certs.OldPods(pods, s.Have)
	return err
}

func (s *Seen) podsWithOldCA(found say) {
	if len(s.oldCAPods) == 0 {
		return
	}
	end, _ := s.Shared.CA.ExpiryBeforeExtension()
	found("", "have them evicted with `quorate rotate ca --extend --restart-pods`; or re-create them yourself",
		"these pods are older than the extension of the Kubernetes CA, and may trust only its old certificate, which %s: %s",
		observe.Expiry{NotAfter: end}.When(s.now), certs.PodNames(s.oldCAPods, 10))
}
