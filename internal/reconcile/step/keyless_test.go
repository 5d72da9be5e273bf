package step_test

import (
	"strings"
	"testing"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/reconcile/step"
	"quorate.dev/quorate/internal/reconcile/step/steptest"
)

func TestPlansWithoutACAKey(t *testing.T) {
	const three = "cp1 cp2 cp3"
	for name, c := range map[string]struct {
		cps, workers string
		ca, due      bool
		want         string
	}{
		"a worker leaves":                  {three, "w1", true, false, ""},
		"a worker joins":                   {three, "w1 w2 w3", true, false, "Blocked"},
		"a renewal is due":                 {three, "w1", true, true, "Deferred"},
		"front proxy: a worker joins":      {three, "w1 w2 w3", false, false, ""},
		"front proxy: control plane grows": {three + " cp4 cp5", "w1 w2", false, false, "Blocked"},
	} {
		want := steptest.Want(c.cps, c.workers)
		have := steptest.Fresh(want, steptest.Made(three, "w1 w2"))
		have.MissingKeys = model.MissingKeys{CA: c.ca, Why: model.Problem{What: "no node has the.key"}}
		if c.due {
			have.Edit("cp1", func(h *model.Host) { h.Certs = model.Is(model.Installed{Digest: "old"}) })
		}
		p := plan.Make(have, want, step.Rules())
		text := p.Text()
		if len(p.Stages) == 0 || !strings.Contains(text, c.want) || strings.Contains(text, "the.key") != (c.want != "") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
