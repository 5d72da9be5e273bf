package doctor

import (
	"quorate.dev/quorate/internal/model"
)

// risks returns a check that reports one kind of the observation's risks: expiry dates, the maintenance timer, backups or the
// history recorder.
func risks(check string) func(*Seen, say) {
	return func(s *Seen, found say) {
		for _, r := range s.Risks(s.now) {
			if r.Check == check {
				found(model.HostID(r.Host), r.Fix, "%s", r.Problem)
			}
		}
	}
}

// setRiskLevels downgrades the causes that have not broken anything yet to warnings.
func (s *Seen) setRiskLevels(causes Causes) {
	for _, r := range s.Risks(s.now) {
		for i, c := range causes {
			if c.Problem == r.Problem && c.Host == r.Host {
				causes[i].Level = r.Level
			}
		}
	}
}
