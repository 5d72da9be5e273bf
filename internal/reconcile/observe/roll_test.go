package observe

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/lists"
)

func TestNewestRecordOfARollCounts(t *testing.T) {
	o := &Observation{Have: model.New("t"), Facts: map[model.HostID]inspect.Facts{
		"cp1": {Roll: `{"serial":1,"remaining":["w1"],"current":{"w1":{}}}`}, "w1": {Roll: `{"serial":9}`}}}
	o.Have.Put("cp1", model.Host{Roles: model.ControlPlane})
	o.Have.Put("cp2", model.Host{Roles: model.ControlPlane})
	o.API.Nodes = map[model.HostID]kubeapi.NodeStatus{"w1": {Unschedulable: true}}
	for record, want := range map[string]string{
		"":                                 "a roll is unfinished (0 of 1 hosts done, in progress: w1, cordoned: w1)",
		`{"serial":2,"current":{"w1":{}}}`: "the node is cordoned, and a roll was abandoned there",
		`{"serial":2}`:                     "",
	} {
		o.Facts["cp2"] = inspect.Facts{Roll: record}
		if got := strings.Join(lists.Map(o.rollRisks(), func(r Risk) string { return r.Problem }), "\n"); got != want {
			t.Errorf("with %s on cp2: got %q, want %q", record, got, want)
		}
	}
}

func TestHideRollCommand(t *testing.T) {
	o := &Observation{Have: model.New("t"), Facts: map[model.HostID]inspect.Facts{
		"cp1": {Roll: `{"serial":1,"remaining":["w1"],"command":"quorate roll -- s3cret"}`}}}
	o.Have.Put("cp1", model.Host{Roles: model.ControlPlane})
	for _, shown := range []bool{true, false} {
		if fix := o.rollRisks()[0].Fix; strings.Contains(fix, "s3cret") != shown {
			t.Errorf("got %q, want the command shown: %t", fix, shown)
		}
		o.HideRollCommand()
	}
}
