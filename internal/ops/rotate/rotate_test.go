package rotate

import (
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/certs"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

// TestRotationOnPaper interrupts a simulated rotation after every step. It must resume safely to the same end, no two API servers may be
// two generations apart, and no key may advance while a control plane node is unreachable.
func TestRotationOnPaper(t *testing.T) {
	const cps, workers = "cp1 cp2 cp3", "w1"
	t.Run("own", func(t *testing.T) {
		rotatesOnPaper(t, steptest.Made(cps, workers), steptest.Want(cps, workers), certs.Rotation)
	})
	t.Run("units", func(t *testing.T) {
		c, want := steptest.Handmade(steptest.Made(cps, workers), steptest.Want(cps, workers))
		rotatesOnPaper(t, c, want, certs.Rotation)
	})
	t.Run("kubeadm, without encryption", func(t *testing.T) {
		ways := steptest.KubeadmOutside
		c, want := steptest.Adopted(steptest.MadeBy(ways, cps, workers), steptest.WantBy(ways, cps, workers))
		rule := func(key model.Key, until model.Generation) plan.Rule {
			if key == model.EncryptionKey {
				return certs.Encryption(until)
			}
			return certs.Rotation(key, until)
		}
		rotatesOnPaper(t, c, want, rule)
		text := plan.Make(c, want, append(step.Rules(), certs.Encryption(3))).Text()
		if at := strings.Index(text, "apply kubeadm"); at < 0 || at > strings.Index(text, "encrypt new Secrets") {
			t.Errorf("kubeadm's configuration does not get the flag before Secrets need it:\n%s", text)
		}
	})
}

func rotatesOnPaper(t *testing.T, start, want model.Cluster, rule func(model.Key, model.Generation) plan.Rule) {
	for key, end := range map[model.Key]model.Generation{model.EncryptionKey: 3, model.ServiceAccountKey: 2} {
		c, runs := start.Clone(), map[model.HostID]model.Generation{"cp1": 0, "cp2": 0, "cp3": 0}
		rules := append(step.Rules(), rule(key, end))
		for p := plan.Make(c, want, rules); len(p.Stages) > 0; p = plan.Make(c, want, rules) {
			if step.OnlyRecords(p) {
				break
			}
			pending := !step.OnlyRecords(plan.Make(c, want, step.Rules()))
			if until, _, no := rotationEnd(c, key, false, pending); no != "" || until != end || p.Stages[0].Risk != plan.Safe {
				t.Fatalf("%s goes on until %d:\n%s", key, until, p.Text())
			}
			if without := plan.Make(steptest.Observed(c, "cp3"), want, rules); without.Last().Generations != c.Generations {
				t.Fatalf("%s turns without cp3:\n%s", key, without.Text())
			}
			s := p.Stages[0].Steps[0]
			if s.Effect(&c); s.About().Kind == "run-kube-apiserver" {
				runs[s.About().Host] = c.Hosts[s.About().Host].Keyring.Generations[key]
			}
			if min(runs["cp1"], runs["cp2"], runs["cp3"])+1 < c.Generations[key] {
				t.Fatalf("%s is at %d, and API servers at %v", key, c.Generations[key], runs)
			}
		}
		if min(runs["cp1"], runs["cp2"], runs["cp3"]) != end {
			t.Errorf("%s ends at %v", key, runs)
		}
	}
}

func TestOldTokensGetADay(t *testing.T) {
	for hours, waits := range map[time.Duration]bool{23: true, 26: false} {
		runs := inspect.Facts{Services: map[model.Component]service.State{model.APIServer: {Up: true, Since: hours * time.Hour}}}
		if why := oldTokens(&observe.Observation{Facts: map[model.HostID]inspect.Facts{"cp1": runs, "w1": {}}}, nil, ""); (why != "") != waits {
			t.Errorf("after %d hours: %q", hours, why)
		}
	}
}

func TestNoNewKeyWhileAReaderRestarts(t *testing.T) {
	have, want := simulated(t, "adopted")
	rules := append(step.Rules(), certs.Rotation(model.ServiceAccountKey, 2))
	restarts := 0
	for _, stage := range plan.Make(have, want, rules).Stages {
		for _, s := range stage.Steps {
			if s.About().Kind == "run-kube-controller-manager" {
				restarts++
				half := have.Clone()
				s.Interim(&half)
				next, _ := plan.Next(steptest.Observed(half), want, rules, []plan.Step{s})
				if len(next.Steps) > 0 && next.After.Generations != have.Generations {
					t.Errorf("the key advances during %s", s.About().Key())
				}
			}
			s.Effect(&have)
		}
	}
	if restarts != 6 {
		t.Errorf("%d restarts of a controller manager", restarts)
	}
}
