package spec

import (
	"time"
)

// This file checks flags that are only valid together.

// validateLeaderElection checks that a leader gives up before its lease expires, and has time to retry before that.
func validateLeaderElection(r *report, component string, args map[string]Values) {
	flags := [3]string{"leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period"}
	times := [3]time.Duration{15 * time.Second, 10 * time.Second, 2 * time.Second}
	path := ""
	for i, flag := range flags {
		if values := args[flag]; len(values) > 0 {
			var err error
			if times[i], err = time.ParseDuration(values[len(values)-1]); err != nil {
				return // reported for that flag
			}
			path = "spec.components." + component + ".extraArgs." + flag
		}
	}
	if times[0] <= times[1] {
		r.bad(path, "", "%s (%v) must be longer than %s (%v)", flags[0], times[0], flags[1], times[1])
	} else if times[1] <= times[2]*12/10 {
		r.bad(path, "", "%s (%v) must be longer than 1.2 times %s (%v)", flags[1], times[1], flags[2], times[2])
	}
}
