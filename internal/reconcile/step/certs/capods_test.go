package certs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/remote"
)

// evictions records the evicted pods, and refuses those in the namespace "held".
type evictions []string

func (e *evictions) Evict(_ context.Context, p kubeapi.Pod) (string, error) {
	if p.Namespace == "held" {
		return "its budget", nil
	}
	*e = append(*e, p.Name)
	return "", nil
}

func TestPodsRestartOneOfEachWorkloadAtATime(t *testing.T) {
	have := model.New("t")
	have.Put("w1", model.Host{Reached: model.Is(true)})
	pod := func(name, owner string, old, ready bool) kubeapi.CAReader {
		return kubeapi.CAReader{Pod: kubeapi.Pod{Name: name}, Node: "w1", Owner: owner, Old: old, Ready: ready}
	}
	a1, a2, b1, bare := pod("a1", "a", true, true), pod("a2", "a", true, true), pod("b1", "b", true, true), pod("bare", "", true, true)
	off, held, early := a1, b1, b1
	off.Node, held.Namespace, early.Early = "w2", "held", true
	var got evictions
	roll := podRoll{CARotation: CARotation{RestartPods: true}, api: &got, ready: map[string]int{},
		env: remote.Env{Have: have, Say: func(string, ...any) {}}}
	if _, err := roll.advance(t.Context(), []kubeapi.CAReader{a1, bare}); !errors.Is(err, remote.ErrBlocked) || len(got) > 0 {
		t.Fatalf("with a pod that has no controller: %v, evicted %v", err, got)
	}
	roll.SkipPods = true
	for i, c := range []struct {
		pods    []kubeapi.CAReader
		evicted evictions
		waits   string
	}{
		{[]kubeapi.CAReader{a1, early}, nil, "has not published"},
		{[]kubeapi.CAReader{held}, nil, "its budget"},
		{[]kubeapi.CAReader{a1, a2, b1, bare}, evictions{"a1", "b1"}, "not ready"},
		{[]kubeapi.CAReader{a2, pod("b2", "b", false, true)}, nil, "not ready"}, // no replacement of a1 exists yet
		{[]kubeapi.CAReader{a2, pod("a3", "a", false, false)}, nil, "not ready"},
		{[]kubeapi.CAReader{a2, pod("a3", "a", false, true)}, evictions{"a2"}, "not ready"},
		{[]kubeapi.CAReader{pod("a3", "a", false, true), pod("a4", "a", false, true), off, bare}, nil, ""},
	} {
		got = nil
		waits, err := roll.advance(t.Context(), c.pods)
		if err != nil || !slices.Equal(got, c.evicted) || !strings.Contains(waits, c.waits) || c.waits == "" && waits != "" {
			t.Errorf("%d: evicted %v, waits for %q: %v", i, got, waits, err)
		}
	}
}

func TestRepeatedRunWaitsForTheLastReplacement(t *testing.T) {
	have := model.New("t")
	have.Put("w1", model.Host{Reached: model.Is(true)})
	last := kubeapi.CAReader{Node: "w1", Owner: "a", Old: true, Ready: true}
	for name, c := range map[string]struct {
		other  kubeapi.CAReader
		evicts int
	}{
		"not ready":              {kubeapi.CAReader{Node: "w1", Recent: true}, 0},
		"not scheduled":          {kubeapi.CAReader{Recent: true}, 0},
		"terminating":            {kubeapi.CAReader{Node: "w1", Pod: kubeapi.Pod{Ending: true}}, 0},
		"ready":                  {kubeapi.CAReader{Node: "w1", Recent: true, Ready: true}, 1},
		"pending all along":      {kubeapi.CAReader{}, 1},
		"on a node that is down": {kubeapi.CAReader{Node: "w2", Recent: true}, 1},
	} {
		var got evictions
		roll := podRoll{CARotation: CARotation{RestartPods: true}, api: &got, ready: map[string]int{},
			env: remote.Env{Have: have, Say: func(string, ...any) {}}}
		c.other.Owner = last.Owner
		if waits, err := roll.advance(t.Context(), []kubeapi.CAReader{last, c.other}); err != nil || waits == "" || len(got) != c.evicts {
			t.Errorf("the other pod is %s: %d evicted, waits for %q: %v", name, len(got), waits, err)
		}
	}
}

func TestNetworkPluginIsNotSkipped(t *testing.T) {
	have := model.New("t")
	have.Put("w1", model.Host{Reached: model.Is(true)})
	var got evictions
	roll := podRoll{CARotation: CARotation{SkipPods: true}, api: &got, ready: map[string]int{},
		env: remote.Env{Have: have, Say: func(string, ...any) {}}}
	waits, err := roll.advance(t.Context(), []kubeapi.CAReader{{Pod: kubeapi.Pod{Name: "web"}, Node: "w1", Owner: "a", Old: true},
		{Pod: kubeapi.Pod{Name: "net"}, Node: "w1", Owner: "b", Old: true, Plugin: true}})
	if err != nil || waits == "" || !slices.Equal(got, evictions{"net"}) {
		t.Errorf("evicted %v, waits for %q: %v", got, waits, err)
	}
}
