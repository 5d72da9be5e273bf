package observe

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

// restartsForCerts marks the components that are running with an outdated certificate.
func restartsForCerts(h *model.Host, want *goal.Host, keys Keyring, f inspect.Facts, now time.Time) {
	for v := range model.NumComponents {
		if why := hasOldCert(want, v, keys, f, now); why != "" && !h.Components[v].Running.Is(model.Older) {
			h.Components[v].Running = model.Is(model.Older).Because(why)
		}
	}
}

// hasOldCert returns why a running component must restart for a certificate that it reads only at startup: the certificate is due for
// renewal, or was renewed since. It returns "" if no restart is needed.
func hasOldCert(want *goal.Host, v model.Component, keys Keyring, f inspect.Facts, now time.Time) string {
	svc, is := want.Services[v], f.Services[v]
	if svc == nil || len(svc.Once) == 0 || !is.Up {
		return ""
	}
	for _, c := range want.Certs {
		if !slices.Contains(svc.Once, c.Path) {
			continue
		}
		if have, err := pki.Inspect(f.Files[c.Path], keys.ca(c.Issuer, f)); err == nil && pki.Explain(have, c, now) != "" {
			return "it only reads its certificate at startup, and the certificate is due for renewal"
		}
	}
	if svc.HasReadOnce(is).Is(false) {
		return "its certificate was renewed, and it only reads it at startup"
	}
	return ""
}
