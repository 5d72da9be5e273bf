package balancer

import (
	"cmp"
	"fmt"

	"quorate.dev/quorate/internal/lb/health"
	"quorate.dev/quorate/internal/util/lists"
)

// Serving reports whether a way has a healthy backend, and if not, why. A backend that is in rotation only as a last resort does
// not count.
func (b *Balancer) Serving(name string) (bool, string) {
	w, found := lists.Find(b.snapshot(), func(w *way) bool { return w.name == name })
	if !found {
		return false, fmt.Sprintf("there is no entry %q in ways", name)
	}
	why := "no backend of " + name + " is healthy"
	for _, v := range w.view().Backends {
		if v.State == health.Ready && v.Held == "" && !v.Draining {
			return true, ""
		}
		v.Reason = cmp.Or(v.Held, v.Reason)
		if v.Reason != "" {
			why += fmt.Sprintf("; %s: %s", v.Name, v.Reason)
		}
	}
	return false, why
}
