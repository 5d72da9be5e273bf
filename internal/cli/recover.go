package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// recoveryCmd holds the state that the recover and restore commands share.
type recoveryCmd struct {
	target target
	op     apply.Operation
	yes    bool
	output form
	point  *history.Point // the value of --at
	recovery.Request
	// prepare, if set, completes the request once the hosts can be reached.
	prepare func(*session) error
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
  quorate etcd recover -f prod.yaml --from-snapshot cp1:` + layout.Quorate().Snapshots + `/20261121T051644Z.db`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return r.run(cmd) },
	}
	cmd.Flags().StringVar(&r.Snapshot, "from-snapshot", "",
		"a snapshot to use instead of a host's data: HOST:PATH, or a file on this machine")
	r.flags(cmd)
	return cmd
}

func restoreCommand() *cobra.Command {
	r := recoveryCmd{Request: recovery.Request{Whole: true}}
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
		Example: `  quorate etcd restore -f prod.yaml cp1:` + layout.Quorate().Snapshots + `/20261121T051644Z.db
  quorate etcd restore -f prod.yaml --host cp2 ./before-upgrade.db
  quorate etcd restore -f prod.yaml --at "10m ago"`,
		Args: func(cmd *cobra.Command, args []string) error {
			if at != "" {
				return nil
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := r.restoreSource(args, at); err != nil {
				return err
			}
			return r.run(cmd)
		},
	}
	cmd.Flags().StringVar(&at, "at", "", "the moment to restore instead of a snapshot: "+history.PointHelp)
	r.flags(cmd)
	return cmd
}

func (r *recoveryCmd) flags(cmd *cobra.Command) {
	r.target.flags(cmd)
	cmd.Flags().StringVar(&r.Host, "host", "", "the host on which etcd restarts: from its own data (default: "+
		"the host with the most recent data), or from the snapshot (default: the snapshot's host, or the first that responds)")
	cmd.Flags().StringVar(&r.Keys, "keys", "", "the archive with the snapshot's keys, for a restore onto new hosts (default: SNAPSHOT"+
		etcd.KeysSuffix+")")
	cmd.Flags().BoolVar(&r.AcceptKeyMismatch, "accept-key-mismatch", false, "restore a snapshot although the keys cannot decrypt all of "+
		"it, or lack its CA")
	cmd.Flags().Lookup("accept-key-mismatch").Annotations = map[string][]string{repeated: nil}
	cmd.Flags().BoolVarP(&r.yes, "yes", "y", false, "do not ask for the cluster's name")
	ignoreFlag(cmd, &r.op.IgnoreHostChecks)
	r.output.flags(cmd, "")
	eventFlags(cmd, "(the plan, then one event per line)")
}

func (r *recoveryCmd) run(cmd *cobra.Command) error {
	ctx := cmd.Context()
	r.Command = func(name string) string { return command(cmd, name) }
	s, err := r.target.open(cmd, named)
	if err != nil {
		return err
	}
	defer s.close()
	at := goal.LayoutOf(s.file)
	s.target.restores = r.Whole || r.Snapshot != ""
	if err := canRecover(at, s.target.restores); err != nil {
		return err
	}
	remove, err := r.rebuild(cmd, s)
	defer remove()
	if err != nil {
		return err
	}
	if r.prepare != nil {
		if err := r.prepare(s); err != nil {
			return err
		}
	}
	defer r.Close()
	if err := r.OpenBackup(ctx, s.engine, at, s.hosts); errors.As(err, new(recovery.RequestError)) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	return r.recover(cmd, s)
}

// recover shows the plan for a complete request, asks for confirmation, and applies it.
func (r *recoveryCmd) recover(cmd *cobra.Command, s *session) error {
	ctx := cmd.Context()
	ob, err := r.look(cmd, s)
	if err != nil {
		return err
	}
	found := recovery.Inspect(ctx, s.engine, ob, s.hosts)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	do, from, err := r.Choose(ctx, found)
	if errors.As(err, new(recovery.RequestError)) {
		return usageError{err}
	} else if err != nil {
		return err
	}
	c, err := s.operation(r.op).Recover(ctx, do)
	if err != nil {
		return err
	}
	warnOf(cmd, c)
	p := c.Plan()
	if err = c.Refusal(); err == nil {
		err = r.output.tell(cmd, found.Text(do, from)+"\n"+p.Text(), "plan", p)
	}
	for _, warning := range found.Warnings(do, from) {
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
	if err := s.equip(cmd, p); err != nil {
		return err
	}
	err = r.apply(cmd, s, c, fmt.Sprintf("etcd is back on %s: %s; revisions continue above that", do.At, found.Before(from)))
	if text := from.Afterwards(); text != "" && (err == nil || errors.As(err, new(apply.UnwritableError))) {
		fmt.Fprintln(cmd.ErrOrStderr(), text)
	}
	return err
}

// canRecover returns an error for etcd setups that quorate cannot recover.
func canRecover(at layout.Layout, newHosts bool) error {
	if why := feature.Recover.Refusal(at.Origins); why != "" {
		return fmt.Errorf("%w: %s", errRefused, why)
	}
	if why := feature.RecoverInPlace.Refusal(at.Origins); why != "" {
		if newHosts { // they have no log to replace, so its location does not matter
			return nil
		}
		return fmt.Errorf("%w: %s", errRefused, why)
	}
	if !strings.HasPrefix(at.Etcd.Log, at.Etcd.Member()+"/") {
		return fmt.Errorf("%w: etcd keeps its write-ahead log outside its data directory (%s), which quorate cannot recover; %s", errRefused,
			at.Etcd.Log, feature.RecoverManually)
	}
	return nil
}

// look observes the cluster and checks that there is something to recover, before anything is fetched.
func (r *recoveryCmd) look(cmd *cobra.Command, s *session) (*observe.Observation, error) {
	ob, err := s.engine.Observe(cmd.Context())
	if err == nil && r.FetchKeys(cmd.Context(), s.engine, ob) {
		ob, err = s.engine.Observe(cmd.Context())
	}
	if err != nil {
		return nil, err
	}
	if err := r.Refuse(ob); err != nil {
		return ob, err
	}
	if s.file.Spec.Origins().Adopted() {
		return r.lookWithTools(cmd, s, ob)
	}
	return ob, nil
}

// lookWithTools fetches the artifacts and observes an adopted cluster again. Its hosts may have etcd only as an image, and reading their
// data requires etcd's binaries.
func (r *recoveryCmd) lookWithTools(cmd *cobra.Command, s *session, ob *observe.Observation) (*observe.Observation, error) {
	if err := canRecover(ob.Goal.Layout, recovery.OnlyNewHosts(ob)); err != nil {
		return nil, err
	}
	s.announceFetch(cmd)
	if err := s.fetch(cmd); err != nil {
		return nil, err
	}
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		return nil, err
	}
	return ob, r.Refuse(ob)
}

// apply carries out the recovery, and reports the result.
func (r *recoveryCmd) apply(cmd *cobra.Command, s *session, c *apply.Change, done string) error {
	w := s.watch(cmd, r.output, cmd.CommandPath()[len("quorate "):])
	defer w.close()
	var deferred engine.DeferredError
	var away bool
	err := c.Apply(cmd.Context(), w.doing, func(ctx context.Context, err error) error {
		if errors.As(err, new(apply.UnverifiedError)) {
			err = fmt.Errorf("%s, but %w\nDo not restore again: fix the cause, and run `%s`, which repeats the check", done, err, r.Command("apply"))
		} else if unwritable, is := errors.AsType[apply.UnwritableError](err); is {
			err = fmt.Errorf("%s, but %w\nDo not restore again: fix the cause, which `%s` may show", done, err, r.Command("doctor"))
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

// wayBack returns the advice for when etcd has lost quorum. It suggests continuing without the other members only if they are known to be
// lost.
func wayBack(cmd *cobra.Command, c model.Cluster) string {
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
