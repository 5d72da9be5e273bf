package doctor

import (
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
)

func (s *Seen) secondManifests(found say) {
	for _, id := range s.LoggedIn() {
		for _, f := range observe.SecondManifests(s.Goal.Host(id), s.Facts[id]) {
			found(id, f.Fix, "%s", f.Problem)
		}
	}
}

func (s *Seen) dropIns(found say) {
	for _, id := range s.LoggedIn() {
		for v := range model.NumComponents {
			if f, is := s.ReplacedCommand(id, v); is {
				found(id, f.Fix, "%s", f.Problem)
			}
		}
	}
}
