package engine

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/reconcile/plan"
)

// An unreachable host is named once, however many steps wait for it.
func TestDeferredNamesHostsOnce(t *testing.T) {
	lost := plan.UnreachedError{Host: "cp3", Why: "no answer in time"}
	said := DeferredError{[]plan.Refused{
		{Step: plan.About{Host: "cp3", Title: "start etcd"}, Err: lost},
		{Step: plan.About{Host: "cp1", Title: "forget it"}, Err: lost},
	}}.Error()
	if strings.Count(said, "no answer in time") != 1 {
		t.Error(said)
	}
}
