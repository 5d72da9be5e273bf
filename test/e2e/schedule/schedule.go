// Package schedule decides which end-to-end scenarios to run: by name, by tier, by the age of their last pass, or by
// the files that a change touches. It also reads and writes the record of passes. It runs nothing itself.
package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Tier says how often a scenario runs. Each of Quick, All and Release includes the tiers before it.
type Tier int

// The tiers.
const (
	Quick     Tier = iota // make test
	All                   // make test-all
	Release               // make test-release
	Benchmark             // asserts durations, so it needs a quiet machine
)

var tiers = []string{"quick", "all", "release", "benchmark"}

func (t Tier) String() string { return tiers[t] }

func (t Tier) includes(other Tier) bool { return other == t || t != Benchmark && other < t }

// Scenario is what scheduling needs to know about a scenario.
type Scenario struct {
	Name   string
	Tier   Tier
	Budget time.Duration // how long it is expected to take
	Paths  []string      // prefixes of files that it is declared to exercise
	Files  []string      // the files that it was measured to exercise; nil until it has been
	Life   string        // the first of the neighboring scenarios that hand their cluster on to it, or its own name
	Pinned bool          // it needs particular versions of Kubernetes, whose first build can take far longer than its budget
}

// List is a list of scenarios. Every selection keeps their order, which lets neighbors share a cluster.
type List []Scenario

// Where selects the scenarios that match.
func (l List) Where(match func(Scenario) bool) List {
	return slices.DeleteFunc(slices.Clone(l), func(s Scenario) bool { return !match(s) })
}

// LivesWhere selects the scenarios that match, and those that share a cluster with one.
func (l List) LivesWhere(match func(Scenario) bool) List {
	matching := l.Where(match)
	return l.Where(func(s Scenario) bool {
		return slices.ContainsFunc(matching, func(other Scenario) bool { return other.Life == s.Life })
	})
}

// PassedApart selects the lives whose steps have last passed in different runs. A step may fail only after the ones before it.
func (l List) PassedApart(r Record) List {
	return l.Where(func(s Scenario) bool {
		return slices.ContainsFunc(l, func(other Scenario) bool { return other.Life == s.Life && !r[other.Name].Date.Equal(r[s.Name].Date) })
	})
}

// Budget returns the sum of all budgets.
func (l List) Budget() (sum time.Duration) {
	for _, s := range l {
		sum += s.Budget
	}
	return sum
}

// Names returns the names of the scenarios.
func (l List) Names() (names []string) {
	for _, s := range l {
		names = append(names, s.Name)
	}
	return names
}

// Tier selects the scenarios that a tier includes.
func (l List) Tier(t Tier) List { return l.Where(func(s Scenario) bool { return t.includes(s.Tier) }) }

// Named selects scenarios by their own names or by the names of tiers.
func (l List) Named(words ...string) (List, error) {
	var names []string
	for _, w := range words {
		switch tier := slices.Index(tiers, w); {
		case tier >= 0:
			names = append(names, l.Tier(Tier(tier)).Names()...)
		case slices.Contains(l.Names(), w):
			names = append(names, w)
		default:
			return nil, fmt.Errorf("there is no scenario or tier named %q; make scenarios lists them", w)
		}
	}
	return l.among(names), nil
}

func (l List) among(names []string) List {
	return l.Where(func(s Scenario) bool { return slices.Contains(names, s.Name) })
}

// Stalest selects the scenarios that have gone longest without a pass, as many as fit in the time. It leaves out pinned ones.
func (l List) Stalest(r Record, limit time.Duration) List {
	var names []string
	oldestFirst := func(a, b Scenario) int { return r[a.Name].Date.Compare(r[b.Name].Date) }
	for _, s := range slices.SortedStableFunc(slices.Values(l), oldestFirst) {
		if s.Budget <= limit && !s.Pinned {
			names, limit = append(names, s.Name), limit-s.Budget
		}
	}
	return l.among(names)
}

// Shard returns one of n parts of about equal budgets, counted from 1. Scenarios that share a cluster stay together.
func (l List) Shard(index, n int) List {
	var lives []List
	for i, s := range l {
		if i == 0 || s.Life != l[i-1].Life {
			lives = append(lives, nil)
		}
		lives[len(lives)-1] = append(lives[len(lives)-1], s)
	}
	slices.SortStableFunc(lives, func(a, b List) int { return cmp.Compare(b.Budget(), a.Budget()) })

	var names []string
	budgets := make([]time.Duration, n)
	for _, life := range lives {
		least := slices.Index(budgets, slices.Min(budgets))
		budgets[least] += life.Budget()
		if least == index-1 {
			names = append(names, life.Names()...)
		}
	}
	return l.among(names)
}
