package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/ops/leave"
)

func leaveCommand() *cobra.Command {
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Remove quorate from an adopted cluster and leave the cluster running",
		Long: `Show what quorate has added to an adopted cluster, ask for confirmation and remove it: marker
files, the maintenance timer, stored binaries, role bindings and the stored cluster file. No
component restarts, and snapshots and backups stay. You can run it again after any
interruption, and adopt the cluster again later.

If the cluster still depends on quorate, for example on quorate-lb or on a node that quorate
set up, leave changes nothing, says how to replace each dependency, and exits with 3.`,
		Example: "  quorate leave -f prod.yaml --dry-run\n  quorate leave -f prod.yaml",
		Args:    cobra.NoArgs,
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be removed")
	return withSession(cmd, noArtifacts, func(s *session, f form) error {
		if !s.file.Spec.Origins().Adopted() {
			return fmt.Errorf("%w: this cluster was not adopted, so all of its nodes run from quorate's files; it keeps running if you "+
				"stop using the quorate command", errRefused)
		}
		p, err := leave.Make(cmd.Context(), s.engine, s.hosts)
		if err != nil {
			return err
		}
		if err := f.tell(cmd, p.Text(), "leave", p); err != nil {
			return err
		}
		if len(p.Blocked) > 0 {
			return fmt.Errorf("%w: resolve the problems listed above, then run %s", errRefused, command(cmd, "leave"))
		}
		if dryRun || len(p.Remove) == 0 {
			return nil
		}
		if !yes {
			if err := confirm(cmd, "Remove quorate from this cluster?"); err != nil {
				return err
			}
		}
		return s.leave(cmd, f, p)
	})
}

// leave plans again under the lock, because the cluster may have gained a dependency while the prompt was waiting.
func (s *session) leave(cmd *cobra.Command, f form, approved *leave.Plan) error {
	ctx, release, err := s.engine.Lock(cmd.Context(), "leave")
	if err != nil {
		return err
	}
	defer release()
	p, err := leave.Make(ctx, s.engine, s.hosts)
	if err != nil {
		return err
	}
	same := slices.Equal(p.Remove, approved.Remove) && slices.Equal(p.Keep, approved.Keep)
	if !same || len(p.Blocked) > 0 {
		return fmt.Errorf("%w: the cluster has changed in the meantime; run %s again", errRefused, command(cmd, "leave"))
	}
	if err := p.Apply(ctx); err != nil {
		return fmt.Errorf("%w\nto continue, run %s again", err, command(cmd, "leave"))
	}
	return f.tell(cmd, "quorate has been removed from the cluster, which keeps running\n", "done", struct{}{})
}
