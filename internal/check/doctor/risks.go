package doctor

// risks returns a check that reports one kind of the observation's risks: expiry dates, the maintenance timer, backups or the
// history recorder.
func risks(check string) func(*Seen, record) {
	return func(s *Seen, found record) {
		for _, r := range s.Risks(s.now) {
			if r.Check == check {
				found(r.Finding)
			}
		}
	}
}
