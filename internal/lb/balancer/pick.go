package balancer

import "time"

// candidate is a backend's input to selection.
type candidate struct {
	tier     int // lower first
	sessions int64
	share    float64 // its fraction of new connections during slow start; 1 afterwards
}

// Tiers rank backends, best first. A way for etcd uses no tier worse than tierNotReady.
const (
	tierPreferred = iota
	tierReady
	tierUnknown
	tierLeaving
	tierNotReady
	tierGone
	tierNever
)

// minShare is the fraction of new connections for a backend that has just recovered: enough to warm it up without overloading
// it.
const minShare = 0.1

// rampUp returns a backend's fraction of new connections at a given time after it recovered.
func rampUp(since, slowStart time.Duration) float64 {
	if since >= slowStart {
		return 1
	}
	return minShare + (1-minShare)*float64(since)/float64(slowStart)
}

// pick selects the candidate with the fewest sessions in the best tier. A backend in slow start takes part in only its fraction of
// selections, unless it is the only one left. draw gives a random number in [0, 1) for each. pick returns -1 if all candidates are
// in tierNever.
func pick(candidates []candidate, draw func() float64) int {
	best, late := -1, -1
	var ties int
	for i, c := range candidates {
		if c.tier >= tierNever {
			continue
		}
		if c.share < 1 && draw() >= c.share {
			if late < 0 || less(c, candidates[late]) {
				late = i
			}
			continue
		}
		switch {
		case best < 0 || less(c, candidates[best]):
			best, ties = i, 1
		case !less(candidates[best], c):
			if ties++; draw()*float64(ties) < 1 {
				best = i
			}
		}
	}
	if best < 0 || late >= 0 && candidates[late].tier < candidates[best].tier {
		return late
	}
	return best
}

func less(a, b candidate) bool {
	if a.tier != b.tier {
		return a.tier < b.tier
	}
	return a.sessions < b.sessions
}
