package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/ops/backup"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/plain"
	"quorate.dev/quorate/internal/util/tempdir"
)

// hostedHistory is the JSON output of `etcd history`.
type hostedHistory struct {
	Spans    []history.Span `json:"spans"`
	Problems []string       `json:"problems"`
}

func etcdHistoryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "history",
		Short: "List the times to which etcd can be restored, and the gaps",
		Long: `List the times and revisions that etcd restore --at can rebuild from the snapshots and
recorded changes on the hosts. Changes are recorded if the file has spec.keep.history. This
verifies every snapshot, and does not need a running etcd.

Exits with 1 if nothing can be recovered, or if a host or a snapshot could not be read.`,
		Example: "  quorate etcd history -f prod.yaml",
		Args:    cobra.NoArgs,
	}
	return withLook(cmd, noArtifacts, func(s *session, ob *observe.Observation, f form) error {
		found := backup.OnHosts(cmd.Context(), s.hosts, ob)
		out := hostedHistory{found.Spans(), append([]string{}, found.Problems...)}
		text := history.SpansText(out.Spans)
		if text == "" {
			text = "found no snapshots and no recorded changes\n"
		}
		for _, problem := range out.Problems {
			text += plain.Line(problem) + "\n"
		}
		if s.file.Spec.History() == nil {
			text += "changes are not being recorded: add spec.keep.history to the file, and run " + command(cmd, "apply") + "\n"
		}
		return f.findings(cmd, text, "etcdHistory", out, len(found.Bases) > 0 && len(found.Problems) == 0)
	})
}

// restoreSource sets the source of the restore from the argument or from --at.
func (r *recoveryCmd) restoreSource(args []string, at string) error {
	if at == "" {
		r.Snapshot = args[0]
		return nil
	}
	if len(args) > 0 {
		return usageError{errors.New("give either a snapshot or --at, which chooses the snapshot itself")}
	}
	point, err := history.ParsePoint(at, time.Now())
	if err != nil {
		return usageError{fmt.Errorf("--at: %w", err)}
	}
	r.point = &point
	return nil
}

// rebuild turns --at into a temporary snapshot, which remove deletes.
func (r *recoveryCmd) rebuild(cmd *cobra.Command, s *session) (remove func(), err error) {
	if r.point == nil {
		return func() {}, nil
	}
	dir, err := tempdir.New()
	if err != nil {
		return func() {}, err
	}
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		return dir.Close, err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "reading the snapshots and recorded changes on the hosts")
	err = r.replay(cmd, backup.OnHosts(cmd.Context(), s.hosts, ob), dir.Path)
	if err != nil && cmd.Context().Err() == nil {
		err = fmt.Errorf("%w: %w", errRefused, err)
	}
	return dir.Close, err
}

func (r *recoveryCmd) replay(cmd *cobra.Command, found backup.Hosted, dir string) error {
	ctx, stderr := cmd.Context(), cmd.ErrOrStderr()
	warn := func(all []string) {
		for _, warning := range all {
			fmt.Fprintln(stderr, "warning:", plain.Line(warning))
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	warn(found.Problems)
	p, err := found.Choose(ctx, *r.point)
	if err != nil {
		return err
	}
	r.Snapshot, r.Name = filepath.Join(dir, "history.db"), fmt.Sprintf("the history at revision %d", p.Revision)
	result, err := history.Replay(ctx, p, r.Snapshot)
	if err != nil {
		return err
	}
	for _, segment := range found.Segments {
		r.Origin.Revision = max(r.Origin.Revision, segment.Last)
	}
	fmt.Fprintf(stderr, "rebuilt revision %d (%s) from %s and %d later revisions: %d keys, without %d short-lived ones such as Events\n",
		result.Revision, history.FormatTime(result.Time), plain.Line(result.Base.Name), result.Revision-result.Base.Revision, result.Keys,
		result.Dropped)
	if r.point.Revision == 0 {
		fmt.Fprintf(stderr, "if the restore is interrupted, resume it with --at %d\n", result.Revision)
	}
	warn(slices.Concat(p.Warnings, result.Warnings))
	return nil
}
