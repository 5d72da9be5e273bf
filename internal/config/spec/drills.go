package spec

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// Drills configures quorate drill. It affects no plan and is not stored in the cluster.
type Drills struct {
	// How long each disruption may last, such as 1s or 500ms. A drill that exceeds its budget fails.
	Budgets map[string]string `json:"budgets,omitempty" keys:"apiReadGap,apiWriteGap,watchGap,addressGap,podAPIGap,podWatchGap,serviceGap,dnsGap,leaderGap,podRecovery"`
	// How to power hosts off and on, for the drills that cut power.
	Power *Power `json:"power,omitempty"`
}

// Power holds shell commands that run on the operator's machine.
type Power struct {
	// A shell command, run on this machine, that powers off the host $QUORATE_HOST at $QUORATE_ADDRESS.
	Off string `json:"off"`
	// A shell command that powers it on again. It is first tested on the running host, where it must succeed and change
	// nothing.
	On string `json:"on"`
}

// Budget is that of a measure; 0: the file has none.
func (d Drills) Budget(measure string) time.Duration {
	most, _ := time.ParseDuration(strings.ReplaceAll(d.Budgets[measure], " ", ""))
	return most
}

func validateDrills(r *report, c *Cluster) {
	d := c.Spec.Drills
	for _, name := range slices.Sorted(maps.Keys(d.Budgets)) {
		if d.Budget(name) <= 0 {
			r.bad("spec.drills.budgets."+name, "a duration with a unit, such as 3s or 500ms", "%s is not a valid budget", shown(d.Budgets[name]))
		}
	}
	if p := d.Power; p != nil && (strings.TrimSpace(p.Off) == "" || strings.TrimSpace(p.On) == "") {
		r.bad("spec.drills.power", "both commands, off and on", "one is missing")
	}
}
