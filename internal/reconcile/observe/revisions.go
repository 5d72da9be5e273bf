package observe

import (
	"time"

	"quorate.dev/quorate/internal/config/revision"
)

// InClusterTime converts a source's times to the clock of a control plane node, because the operators' clocks may differ. A small
// offset may be an error of measurement, and is ignored. So is a node whose clock is wrong, which the file may be about to remove.
func (o *Observation) InClusterTime(s revision.Source) revision.Source {
	for _, id := range o.Have.Critical() {
		if f := o.Facts[id]; f.Err == nil && !ClockSkewed(f.Offset) {
			if f.Offset.Abs() > 2*time.Second {
				s.Read, s.Modified = s.Read.Add(f.Offset), s.Modified.Add(f.Offset)
			}
			break
		}
	}
	return s
}

// Reverts tells which applied changes the cluster file would revert.
func (o *Observation) Reverts(from revision.Source) revision.Comparison {
	return o.API.Stored.Compare(o.Goal.Applied(), o.InClusterTime(from))
}
