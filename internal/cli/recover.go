package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/reconcile/engine"
)

// recoveryCmd holds the flags that the recover and restore commands share.
type recoveryCmd struct {
	target  target
	op      apply.Operation
	yes     bool
	output  form
	request recovery.Request
}

func recoverCommand() *cobra.Command {
	r := recoveryCmd{}
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover etcd on one host after a permanent loss of quorum",
		Long: `Create a new single-member etcd cluster from the most recent data on a surviving host, or
from a snapshot, and have all other hosts join it. Any later writes that only the unresponsive
hosts acknowledged are lost. If you can bring those hosts back with their disks, do that
instead: then nothing is lost.

Recover shows what it found and what it would do, and asks for the cluster's name. You can
run it again after any interruption. The host's previous data is backed up. It refuses to run
while etcd has quorum.` + restoreHelp,
		Example: `  quorate etcd recover -f prod.yaml
  quorate etcd recover -f prod.yaml --host cp2
  quorate etcd recover -f prod.yaml \
    --from-snapshot cp1:` + layout.Quorate().Snapshots + `/20261121T051644Z.db`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return r.run(cmd) },
	}
	cmd.Flags().StringVar(&r.request.Snapshot, "from-snapshot", "",
		"a snapshot to use instead of a host's data: HOST:PATH, or a file on this machine")
	r.flags(cmd)
	cmd.Flags().Lookup("host").Usage = "the host on which etcd restarts (default: the one with the most recent data; with " +
		"--from-snapshot, the snapshot's host or the first that responds)"
	return cmd
}

func restoreCommand() *cobra.Command {
	r := recoveryCmd{request: recovery.Request{Whole: true}}
	var at string
	cmd := &cobra.Command{
		Use:   "restore SNAPSHOT | --at TIME",
		Short: "Restore the whole cluster from a snapshot, or to a point in time",
		Long: `Create a new single-member etcd cluster from a snapshot (HOST:PATH, or a file on this
machine), and have all other hosts join it. Everything written after the snapshot was taken is
removed from the cluster; etcd's current data is saved to a snapshot first, if any member can
provide one. The API is unavailable during the restore. Running pods keep running unless the
restored data says otherwise.

If the control plane is lost, list new or reinstalled hosts in the file. The restore sets them
up with the keys in SNAPSHOT.keys.tar, and points the surviving workers at them. A snapshot or
keys from another cluster are refused.

With --at, the snapshot is first rebuilt from the changes that the hosts have recorded
(spec.keep.history). etcd history lists the times that are available.` + restoreHelp,
		Example: `  quorate etcd restore cp1:` + layout.Quorate().Snapshots + `/20261121T051644Z.db
  quorate etcd restore -f prod.yaml --host cp2 ./before-upgrade.db
  quorate etcd restore -f prod.yaml --at "10m ago"`,
		Args: func(cmd *cobra.Command, args []string) error {
			if at != "" {
				return nil
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if at == "" {
				r.request.Snapshot = args[0]
				return r.run(cmd)
			}
			if len(args) > 0 {
				return usageError{errors.New("give either a snapshot or --at, which chooses the snapshot itself")}
			}
			return r.restoreAt(cmd, at)
		},
	}
	cmd.Flags().StringVar(&at, "at", "", "the moment to restore instead of a snapshot: "+history.PointHelp)
	r.flags(cmd)
	return cmd
}

func (r *recoveryCmd) flags(cmd *cobra.Command) {
	r.target.flags(cmd)
	cmd.Flags().StringVar(&r.request.Host, "host", "",
		"the host on which etcd restarts from the snapshot (default: the snapshot's host, or the first that responds)")
	cmd.Flags().StringVar(&r.request.Keys, "keys", "",
		"the archive with the snapshot's keys, for a restore onto new hosts (default: SNAPSHOT"+etcd.KeysSuffix+")")
	cmd.Flags().BoolVar(&r.request.AcceptKeyMismatch, "accept-key-mismatch", false,
		"restore a snapshot although the keys cannot decrypt all of it, or lack its CA")
	cmd.Flags().Lookup("accept-key-mismatch").Annotations = map[string][]string{repeated: nil}
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask for the cluster's name")
	ignoreFlag(cmd, &r.op.IgnoreHostChecks)
	r.output.flags(cmd, "")
	eventFlags(cmd, "(the plan, then one event per line)")
}

// open opens a session, unless the cluster does not support the request.
func (r *recoveryCmd) open(cmd *cobra.Command) (*session, error) {
	r.target.restores = r.request.Restores()
	s, err := r.target.open(cmd, artifactNames)
	if err != nil {
		return nil, err
	}
	if err := r.request.Supported(s.file); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// run carries out a request that the command line fully describes.
func (r *recoveryCmd) run(cmd *cobra.Command) error {
	s, err := r.open(cmd)
	if err != nil {
		return err
	}
	defer s.close()
	return r.recover(cmd, s, r.request)
}

// recover shows the plan for a request, asks for confirmation, and applies it.
func (r *recoveryCmd) recover(cmd *cobra.Command, s *session, request recovery.Request) error {
	request.Command = func(name string) string { return command(cmd, name) }
	defer request.Close()
	prepared, err := request.Prepare(cmd.Context(), s.operation(r.op), s.file, func(newHosts bool) error {
		return s.fetchForRecovery(cmd, newHosts)
	})
	if err != nil {
		return err
	}
	c, survey, source := prepared.Change, prepared.Survey, prepared.Source
	warnOf(cmd, c)
	p := c.Plan()
	if err = c.Refusal(); err == nil {
		err = r.output.tell(cmd, survey.Text(prepared.Goal, source)+"\n"+p.Text(), "plan", p)
	}
	for _, warning := range survey.Warnings(prepared.Goal, source) {
		fmt.Fprintln(cmd.ErrOrStderr(), warning)
	}
	if err != nil {
		return err
	}
	if fetch.Uploads(p) {
		s.announceFetch(cmd)
	}
	if !r.yes {
		name := s.file.Metadata.Name
		if err := typed(cmd, fmt.Sprintf("This rebuilds etcd for cluster %s from the data above.\nType the cluster's name to confirm: ", name),
			name); err != nil {
			return err
		}
	}
	if err := s.fetchForPlan(cmd, p); err != nil {
		return err
	}
	err = r.apply(cmd, s, c, fmt.Sprintf("etcd is back on %s: %s; revisions continue above that", prepared.Goal.At, survey.Before(source)))
	restored := err == nil || errors.As(err, new(apply.UnwritableError)) || errors.As(err, new(apply.UnverifiedError))
	if text := source.Afterwards(); text != "" && restored {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	return err
}

// apply carries out the recovery, and reports the result.
func (r *recoveryCmd) apply(cmd *cobra.Command, s *session, c *apply.Change, done string) error {
	w := s.watch(cmd, r.output, cmd.CommandPath()[len("quorate "):])
	defer w.close()
	var deferred engine.DeferredError
	var away bool
	err := c.Apply(cmd.Context(), w.doing, func(ctx context.Context, err error) error {
		if errors.As(err, new(apply.UnverifiedError)) {
			err = fmt.Errorf("%s, but %w\nDo not restore again: fix the cause, and run `%s`, which repeats the check", done, err,
				command(cmd, "apply"))
		} else if errors.As(err, new(engine.RejectedError)) {
			err = fmt.Errorf("%s, but the API does not accept writes: %w\nDo not restore again: fix the cause, and run `%s`", done, err,
				command(cmd, "apply"))
		} else if unwritable, is := errors.AsType[apply.UnwritableError](err); is {
			err = fmt.Errorf("%s, but %w\nDo not restore again: fix the cause, which `%s` may show", done, err, command(cmd, "doctor"))
			if unwritable.Deferred != nil {
				err = fmt.Errorf("%w\n%s; %s", err, unwritable.Deferred.Error(), awayNext(cmd))
			}
		} else if deferred, away = errors.AsType[engine.DeferredError](err); away {
			err = nil // hosts that stay down do not fail a recovery
		}
		return w.end(ctx, err)
	})
	if err != nil {
		return c.Explain(cmd.Context(), err)
	}
	w.close()
	if !r.output.json() {
		fmt.Fprintln(cmd.OutOrStdout(), done)
		if away {
			fmt.Fprintf(cmd.OutOrStdout(), "%s\nnext: %s\n", deferred, awayNext(cmd))
		}
	}
	return nil
}

// awayNext returns the advice for hosts that may come back with old data.
func awayNext(cmd *cobra.Command) string {
	return "run `" + command(cmd, "apply") + "` right after they start (until then their own API servers serve the old data), or remove " +
		"them from the file and apply"
}

// recoveryAdvice returns the advice for when etcd has lost quorum. It suggests continuing without the other members only if they
// are known to be lost.
func recoveryAdvice(cmd *cobra.Command, c model.Cluster) string {
	lost := model.Join(c.UnresponsiveMembers(), " or ")
	switch {
	case c.ControlPlaneLost() != nil:
		return command(cmd, "etcd restore") + " SNAPSHOT"
	case !c.SeenLost():
		return "bring back " + lost + ", or restore this machine's connection to it, then run " + command(cmd, "status")
	case c.OnlyDamagedData():
		return "find a snapshot with " + command(cmd, "etcd snapshot list") + ", then run " + command(cmd, "etcd restore") + " SNAPSHOT"
	case lost != "":
		return "bring back " + lost + " with its disk, so that nothing is lost. If that is not possible, run: " + command(cmd, "etcd recover")
	}
	return command(cmd, "etcd recover")
}
