package observe

import (
	"strings"
	"testing"
)

func TestSoleFlags(t *testing.T) {
	forced, elects := SoleFlags[0], SoleFlags[1]
	for line, want := range map[string][2]bool{
		"x --force-new-cluster --leader-elect":                      {true, false},
		"x --force-new-cluster=true --leader-elect=false":           {true, true},
		"x --force-new-cluster=false --leader-elect=true":           {},
		"x --leader-elect=false --leader-elect-lease-duration=1s":   {false, true},
		"x --leader-elect=false --leader-elect=true --name=etcd-01": {},
		"": {},
	} {
		if got := [2]bool{forced.In(strings.Fields(line)), elects.In(strings.Fields(line))}; got != want {
			t.Errorf("%q: %v", line, got)
		}
	}
}
