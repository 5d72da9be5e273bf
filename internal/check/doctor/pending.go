package doctor

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/reconcile/plan"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

const mostPending = 5

func (r *Report) addPending(p plan.Plan) {
	for _, stage := range p.Stages {
		for _, step := range stage.Steps {
			if about := step.About(); about.Reconciles {
				r.Pending = append(r.Pending, about)
			}
		}
	}
}

// pendingText lists the pending steps, which may have nothing to do with a failure. Where a finding advises an apply, it lists only
// the certificates, because no check knows every reason for issuing one.
func (r Report) pendingText() string {
	steps := lists.Where(r.Pending, func(step plan.About) bool {
		isAdvised := slices.ContainsFunc(r.Causes, func(f finding.Finding) bool { return f.ByApply && f.Host == string(step.Host) })
		return !isAdvised || step.Kind == "certs"
	})

	var b strings.Builder
	for _, step := range steps[:min(len(steps), mostPending)] {
		line := fmt.Sprintf("note: %s: the plan would %s (%s)", step.Host, step.Title, step.Why)
		b.WriteString(plain.Line(strings.TrimSuffix(line, " ()")) + "\n")
	}
	if len(steps) > mostPending {
		b.WriteString("note: `quorate plan` lists the other pending steps\n")
	}
	return b.String()
}
