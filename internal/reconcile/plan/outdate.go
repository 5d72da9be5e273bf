package plan

import "quorate.dev/quorate/internal/model"

// Outdating is a step that changes the goal of other hosts, or what is known about them. A plan's goal is fixed, so Outdate marks what
// then differs from it. At run time, the next observation finds that.
type Outdating interface{ Outdate(*model.Cluster) }

// Complete applies everything that follows from steps that run in parallel.
func Complete(c *model.Cluster, steps ...Step) {
	for _, s := range steps {
		s.Effect(c)
	}
	for _, s := range steps {
		if o, is := s.(Outdating); is {
			o.Outdate(c)
		}
	}
}
