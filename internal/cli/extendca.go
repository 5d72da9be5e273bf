package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/rotate"
)

// extendCAs runs rotate ca --extend.
func (s *session) extendCAs(cmd *cobra.Command, f form, op apply.Operation, r rotate.CARequest, yes bool) error {
	c, err := rotate.PlanExtension(cmd.Context(), s.operation(op), r)
	if err != nil {
		return err
	}
	if err := agree(cmd, f, c, yes); err != nil {
		return err
	}
	if r.RestartPods && !yes && len(c.Plan().Stages) == 0 { // evictions are not steps, so agree has not asked
		if err := confirm(cmd, "Evict the pods that are older than the extension?"); err != nil {
			return err
		}
	}
	if err := s.equip(cmd, c.Plan()); err != nil {
		return err
	}
	return s.apply(cmd, f, c, "rotate ca --extend")
}
