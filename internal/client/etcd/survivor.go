package etcd

import (
	"slices"

	"quorate.dev/quorate/internal/model"
)

// Candidate is a host from whose data etcd could be recovered.
type Candidate struct {
	Host model.HostID
	Data DiskData
	// Unseen means that the host did not respond, so Data is empty.
	Unseen bool
	// Unusable means that it responded, but cannot be the survivor.
	Unusable bool
	// Superseded means that its data is from a cluster that an earlier recovery replaced.
	Superseded bool
	// Recorded means that an earlier, interrupted run chose it.
	Recorded bool
}

// Survivor is the host from whose data etcd is recovered.
type Survivor struct {
	Host model.HostID // "" if there is none
	// MayHoldMore are the hosts that could not be queried or fully read. Any writes that they acknowledged beyond the survivor's
	// data are lost.
	MayHoldMore []model.HostID
}

// ChooseSurvivor picks the host with the most recoverable data. An earlier run's recorded choice takes precedence. Otherwise it
// prefers data that is not superseded, then data that is fully readable, then the later WAL position. Revision and name break
// ties, so every run makes the same choice.
func ChooseSurvivor(all []Candidate) (s Survivor) {
	best := Candidate{}
	for _, c := range all {
		if c.Unseen || c.Data.There && c.Data.Problem != "" && !c.Superseded {
			s.MayHoldMore = append(s.MayHoldMore, c.Host)
		}
		if !c.Unseen && !c.Unusable && c.Data.There && (best.Host == "" || better(c, best)) {
			best = c
		}
	}
	s.Host = best.Host
	s.MayHoldMore = slices.DeleteFunc(s.MayHoldMore, func(id model.HostID) bool { return id == best.Host })
	slices.Sort(s.MayHoldMore)
	return s
}

// better reports whether a is preferred to b.
func better(a, b Candidate) bool {
	whole := func(c Candidate) bool { return c.Data.Problem == "" }
	switch {
	case a.Recorded != b.Recorded:
		return a.Recorded
	case a.Superseded != b.Superseded:
		return b.Superseded
	case whole(a) != whole(b):
		return whole(a)
	case a.Data.Position != b.Data.Position:
		return b.Data.Position.Before(a.Data.Position)
	case a.Data.Revision != b.Data.Revision:
		return a.Data.Revision > b.Data.Revision
	}
	return a.Host < b.Host
}
