package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/undo"
)

func undoCommand() *cobra.Command {
	var past pastFlags
	var options undo.Options
	var at string
	var include []string
	var yes, dryRun bool
	cmd := &cobra.Command{
		Use: "undo KIND/NAME", Short: "Bring back a deleted namespace or object", Args: cobra.RangeArgs(1, 2),
		Long: `Find the moment before a namespace or an object was deleted, show a plan, and create what is
missing through the API. The rest of the cluster stays as it is. An object comes back with its
dependents, and a CustomResourceDefinition with its objects. For a namespace that still exists,
the objects that were deleted last come back.

A custom resource that an operator has acted on is held back unless you name it, as the object to
undo or with --include. The operator would treat it as new, and could repeat an action.

Run it at once: without recorded history (spec.keep.history), etcd knows only the last 5 to 10
minutes, and after that the newest snapshot is used. --dry-run already saves what is needed.
If it is interrupted, run it again. With --dry-run, it exits with 2 if there is something to do.` + scratchHelp,
		Example: `  quorate undo namespace shop
  quorate undo deployment/web -n shop --dry-run
  quorate undo crd/certificates.cert-manager.io \
    --include certificates.cert-manager.io --snapshot last-night.db`,
	}
	past.flags(cmd)
	cmd.Flags().StringVar(&at, "at", "", "use this moment instead of the one before the deletion: a time, such as 14:05, or a revision")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the plan, and change nothing in the cluster")
	cmd.Flags().BoolVar(&options.EmptyVolumes, "empty-volumes", false, "create claims whose volume is gone, and start their workloads anyway")
	cmd.Flags().StringSliceVar(&include, "include", nil, "also create these held-back objects: KIND or KIND/NAME; can be repeated")
	cmd.Flags().BoolVar(&options.WithStatus, "with-status", false, "also restore the status of custom resources")
	cmd.Flags().DurationVar(&options.Timeout, "timeout", 5*time.Minute, "how long to wait for a deletion to finish, or for a webhook")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	for _, name := range []string{"namespace", "snapshot", "from", "at", "empty-volumes", "include", "with-status"} {
		cmd.Flags().Lookup(name).Annotations = map[string][]string{repeated: nil}
	}
	return withTarget(cmd, func(t *target, f form, args []string) (err error) {
		if cmd.Flags().Changed("at") {
			if options.At, err = history.ParsePoint(at, time.Now()); err != nil {
				return usageError{fmt.Errorf("--at: %w", err)}
			} else if options.At == (history.Point{}) {
				return usageError{errors.New("--at needs a time or a revision; without it, undo finds the deletion itself")}
			}
			pinTime(cmd, options.At)
		}
		return past.with(cmd, t, args, func(s *session, job *undo.Job) error {
			if why := feature.Undo.VersionRefusal(s.file.Spec.Kubernetes.Version); why != "" {
				return errors.New(why)
			}
			job.Options = options
			job.Command = command(cmd, "undo "+strings.Join(args, " ")) + repeatedFlags(cmd, "at")
			for _, typed := range include {
				kind, name, _ := strings.Cut(typed, "/")
				r, err := job.Kinds.Resolve(kind, name, "")
				if err != nil {
					return usageError{fmt.Errorf("--include: %w", err)}
				}
				job.Include = append(job.Include, r)
			}
			return s.planUndo(cmd, f, job, dryRun, yes)
		})
	})
}

// planUndo shows the plan, and executes it once it is confirmed.
func (s *session) planUndo(cmd *cobra.Command, f form, job *undo.Job, dryRun, yes bool) error {
	p, err := job.Plan(cmd.Context())
	if err == nil {
		err = f.tell(cmd, p.Text(time.Now()), "undoPlan", p)
	}
	switch {
	case err != nil || !p.Changes():
		return err
	case dryRun:
		return errChanges
	case !yes:
		if err := confirm(cmd, "Undo this deletion?"); err != nil {
			return err
		}
	}
	return s.undo(cmd, f, p, model.HostID(job.Live.Host()))
}

// undo executes a plan under the cluster's lock, through the API server on a host.
func (s *session) undo(cmd *cobra.Command, f form, p *undo.Plan, through model.HostID) error {
	err := s.maintain(cmd, f, "undo "+p.Target, "undoResult", true, func(ctx context.Context, g *etcdadmin.Guard) (any, error) {
		return p, p.Apply(ctx, undo.Progress{Say: g.Say,
			Step: func(kind, title string, do func() error) error { return g.Step(through, kind, title, do) }})
	})
	if err == nil && !f.json() {
		fmt.Fprint(cmd.OutOrStdout(), p.Result())
	}
	return err
}
