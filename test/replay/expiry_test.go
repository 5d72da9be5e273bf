package replay

import (
	"strings"
	"testing"
	"time"
)

// The recorded cluster's CAs are valid for 3650 days.
func TestCAsExpire(t *testing.T) {
	const day = 24 * time.Hour
	o := replayLater(t, "healthy", "", 3550*day)
	const warning = "warning: the etcd CA (/etc/kubernetes/pki/etcd/ca.crt) expires on"
	expect(t, "doctor names the CA", strings.Contains(o.doctor.Text(), warning), "true")
	expect(t, "blocked steps before", len(o.plan.Blocked), "0")

	o = replayLater(t, "healthy", "", 3651*day)
	expect(t, "steps", o.stages(""), "[]")
	expect(t, "blocked", len(o.plan.Blocked) == 1 && strings.Contains(o.plan.Blocked[0].Reason(), "the kubernetes CA expired on"), "true")
	expect(t, "first cause", o.doctor.Causes[0].Check, "ca")
}
