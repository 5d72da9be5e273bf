package observe

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
)

func TestLostClusters(t *testing.T) {
	lost := etcd.Superseded{ID: etcd.LostCluster, By: "b"}
	for name, c := range map[string]struct {
		past         []etcd.Superseded
		own, another string // the clusters that two hosts' data belongs to
		want         []string
	}{
		"an old host returns":       {[]etcd.Superseded{lost}, "b", "a", []string{"lost", "a"}},
		"a new host has joined":     {[]etcd.Superseded{lost}, "b", "b", []string{"lost"}},
		"after a later recovery":    {[]etcd.Superseded{lost, {ID: "b", By: "c"}}, "c", "a", []string{"lost", "b", "a"}},
		"all were restored by hand": {[]etcd.Superseded{lost}, "x", "x", []string{"lost"}},
		"an ordinary recovery":      {[]etcd.Superseded{{ID: "a", By: "b"}}, "b", "x", []string{"a"}},
	} {
		facts := map[model.HostID]inspect.Facts{"cp1": {Past: c.past, DataOf: c.own}, "cp2": {DataOf: c.another}}
		nameLostClusters(facts)
		if got := facts["cp1"].SupersededIDs(); !slices.Equal(got, c.want) {
			t.Errorf("%s: superseded are %v, want %v", name, got, c.want)
		}
	}
}

// A host that returns after a second restore onto new hosts has the data, and the record, of the first.
func TestLostTwice(t *testing.T) {
	facts := map[model.HostID]inspect.Facts{
		"cp2": {DataOf: "b", Past: []etcd.Superseded{{ID: etcd.LostCluster, By: "b", At: "2026-01-01T00:00:00Z"}}},
		"cp3": {DataOf: "c", Past: []etcd.Superseded{{ID: etcd.LostCluster, By: "c", At: "2026-02-01T00:00:00Z"}}},
	}
	nameLostClusters(facts)
	if got := (&Observation{Facts: facts}).Superseded(); !slices.Equal(got, []string{"b", "lost"}) {
		t.Errorf("superseded are %v", got)
	}
}
