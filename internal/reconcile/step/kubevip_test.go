package step_test

import (
	"slices"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
	"quorate.dev/quorate/internal/util/testenv"
)

// behindKubeVIP is a scene of an adopted cluster in which the given hosts run kube-vip.
func behindKubeVIP(name, made, file, hosts string, risk plan.Risk) scene {
	return scene{name: "kube-vip-" + name, made: made, file: file, was: steptest.KubeadmOutside, ways: steptest.KubeadmOutside, adopted: true,
		then: []string{"kube-vip " + hosts}, risk: risk}
}

var kubeVIPScenes = []scene{
	behindKubeVIP("grow", "cp1|w1", "cp1 cp2 cp3|w1", "cp1", plan.Exposed),
	behindKubeVIP("replace-holder", "cp1|w1", "cp2|w1", "cp1", plan.Exposed),
	staleKubeVIP("stale"),
	staleKubeVIP("expired", "expired-kube-vip cp2 cp3"),
	staleKubeVIP("all-expired", "expired-kube-vip cp1 cp2 cp3"),
}

// staleKubeVIP is a scene after a renewal of certificates, in which cp1 holds the address.
func staleKubeVIP(name string, then ...string) scene {
	s := behindKubeVIP(name, "cp1 cp2 cp3|w1", "cp1 cp2 cp3|w1", "cp1 cp2 cp3", plan.Safe)
	s.then = slices.Concat(s.then, []string{"stale-kube-vip cp1 cp2 cp3"}, then)
	return s
}

func TestKubeVIPIsNotAddedToAdoptedNodes(t *testing.T) {
	for _, hosts := range []string{"cp1 cp2 cp3|w1", "cp1 cp2 cp3|"} {
		p := behindKubeVIP("", hosts, hosts, "cp1", plan.Safe).plan()
		if len(p.Stages) > 0 {
			t.Errorf("%s: the first plan is not empty:\n%s", hosts, p.Text())
		}
		if losses := p.Have.Losses(); len(losses) != 1 || losses[0].Host != "cp1" || losses[0].Cause != model.OnlyRoute {
			t.Errorf("%s: only cp1 runs kube-vip, but the single points of failure are %v", hosts, losses)
		}
	}
}

func TestExpiredKubeVIPIsNoRoute(t *testing.T) {
	s := behindKubeVIP("", "cp1 cp2 cp3|w1", "cp2 cp3|w1", "cp1 cp2 cp3", plan.Safe)
	s.then = append(s.then, "expired-kube-vip cp2 cp3")
	p := s.plan()
	if losses := p.Have.Losses(); len(losses) != 1 || losses[0].Host != "cp1" || losses[0].Cause != model.OnlyRoute {
		t.Errorf("only cp1 can hold the address, but the single points of failure are %v", losses)
	}
	if !slices.Contains(p.Last().Serving(), "cp1") {
		t.Errorf("cp1 is stopped:\n%s", p.Text())
	}
}

func TestLastKubeVIPIsNotStopped(t *testing.T) {
	p := behindKubeVIP("", "cp1 cp2 cp3|", "cp2 cp3|", "cp1", plan.Safe).plan()
	testenv.Contains(t, p.Text(), "no other control plane node is known to have a working kube-vip")
	if !slices.Contains(p.Last().Serving(), "cp1") {
		t.Errorf("cp1 is stopped:\n%s", p.Text())
	}
}
