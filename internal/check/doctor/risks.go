package doctor

import (
	"quorate.dev/quorate/internal/model"
)

// risks returns a check that reports one kind of the observation's risks: expiry dates, the maintenance timer or backups.
func risks(check string) func(*Seen, say) {
	return func(s *Seen, found say) {
		for _, r := range s.Risks(s.now) {
			if r.Check == check {
				found(model.HostID(r.Host), r.Fix, "%s", r.Problem)
			}
		}
	}
}
