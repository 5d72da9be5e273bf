package cli

import (
	"fmt"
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
	return withObservation(cmd, noArtifacts, func(s *session, ob *observe.Observation, f form) error {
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

// restoreAt rebuilds a temporary snapshot for the value of --at, and restores it.
func (r *recoveryCmd) restoreAt(cmd *cobra.Command, at string) error {
	point, err := history.ParsePoint(at, time.Now())
	if err != nil {
		return usageError{fmt.Errorf("--at: %w", err)}
	}
	s, err := r.open(cmd)
	if err != nil {
		return err
	}
	defer s.close()
	dir, err := tempdir.New()
	if err != nil {
		return err
	}
	defer dir.Close()
	ctx := cmd.Context()
	ob, err := s.engine.Observe(ctx)
	if err != nil {
		return err
	}
	logf := func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }
	logf("reading the snapshots and recorded changes on the hosts")
	request, err := backup.OnHosts(ctx, s.hosts, ob).AsSource(ctx, r.request, point, dir.Path, logf)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	} else if err != nil {
		return err
	}
	return r.recover(cmd, s, request)
}
