package doctor

import (
	"fmt"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/observe/observetest"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/testenv"
)

// A kubelet with the wrong --node-ip looks like a host whose address was edited in the file. No move has begun in either case.
func TestOtherAddressIsNoUnfinishedMove(t *testing.T) {
	const own, other = "192.0.2.1", "192.0.2.15"
	from := model.SetOf(other)
	for _, tc := range []struct {
		move model.Move
		node string
		want string
	}{
		{model.Move{From: from}, other, "if 192.0.2.1 is the right address, run `quorate apply`; or correct the file: the node has"},
		{model.Move{From: from}, own, "it is configured for the address 192.0.2.15, but the cluster file says 192.0.2.1"},
		{model.Move{From: from, Begun: true}, own, "its move from 192.0.2.15 to 192.0.2.1 is not finished"},
		{model.Move{From: from, Gone: true}, own, "is not finished"},
	} {
		s := Seen{Observation: &observe.Observation{Goal: observetest.Three(t).Goal(t),
			Facts: map[model.HostID]inspect.Facts{"cp1": {Addresses: []string{own, other}}},
			API:   observe.APIView{Nodes: map[model.HostID]kubeapi.NodeStatus{"cp1": {Address: tc.node}}}}}
		s.Have.Hosts = map[model.HostID]model.Host{"cp1": {Move: tc.move}}
		var got []string
		found := func(on model.HostID, fix, format string, args ...any) {
			if on == "cp1" {
				got = append(got, fix+": "+fmt.Sprintf(format, args...))
			}
		}
		s.moves(func(f finding.Finding) { found(model.HostID(f.Host), f.Fix, "%s", f.Problem) })
		s.addresses(found)
		if len(got) != 1 {
			t.Fatalf("%+v: got %q, want one finding", tc.move, got)
		}
		testenv.Contains(t, got[0], tc.want)
	}
}
