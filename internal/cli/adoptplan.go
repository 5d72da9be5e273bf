package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// discoveredFile is what messages call a cluster file that exists only in memory.
const discoveredFile = "this cluster's file"

// showFirstPlan plans the cluster file that adopt has written. The result does not affect the exit code.
func (a *adopting) showFirstPlan(cmd *cobra.Command, file []byte) {
	p, err := a.firstPlan(cmd, file)
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "\nwarning: the first plan could not be made: %v\n", err)
	} else if !p.Empty() || !a.form.json() {
		fmt.Fprint(cmd.ErrOrStderr(), "\n"+explainFirstPlan(p))
	}
}

func (a *adopting) firstPlan(cmd *cobra.Command, file []byte) (plan.Plan, error) {
	s, err := (&target{file: discoveredFile, text: file, cluster: a.cluster}).open(cmd, artifactNames)
	if err != nil {
		return plan.Plan{}, err
	}
	defer s.close()
	c, err := s.operation(apply.Operation{}).Plan(inspect.WithoutCache(cmd.Context()))
	if err != nil {
		return plan.Plan{}, err
	}
	return c.Plan(), nil
}

func explainFirstPlan(p plan.Plan) string {
	switch {
	case len(p.Blocked) > 0:
		return "warning: the first plan is blocked, so apply can change nothing until the following is resolved.\n\n" + p.Text()
	case !p.Empty():
		return "warning: the first plan is not empty. That is expected with expiring or expired certificates, or if something\n" +
			"is down. Check the reasons below before you apply: the first apply includes this, whatever else you change.\n\n" + p.Text()
	}
	return "The first plan is empty: the file matches the cluster.\n"
}
