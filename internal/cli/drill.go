package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/drill"
	"quorate.dev/quorate/internal/reconcile/engine"
)

func drillCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "drill", Example: "  quorate drill list -f prod.yaml\n  quorate drill run -f prod.yaml cut@leader",
		Short: "Inject faults into the cluster and measure the impact on its users", Args: cobra.ArbitraryArgs, RunE: subcommands}
	cmd.AddCommand(drillListCommand(), drillRunCommand(), drillUndoCommand(), drillRestoreCommand(), drillReportCommand())
	return cmd
}

// drilling adds the cluster and output flags to a drill command, and calls do with a session and a runner.
func drilling(cmd *cobra.Command, f *form, do func(*session, *drill.Runner) error) *cobra.Command {
	var t target
	t.flags(cmd)
	f.flags(cmd, "")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		s, err := t.open(cmd, noArtifacts)
		if err != nil {
			return err
		}
		defer s.close()
		return do(s, &drill.Runner{Engine: s.engine, File: s.file, Hosts: s.hosts})
	}
	return cmd
}

func drillListCommand() *cobra.Command {
	var f form
	cmd := &cobra.Command{Use: "list [NAME…]", Example: "  quorate drill list -f prod.yaml\n  quorate drill list hang-etcd@cp2+cut@w1",
		Short: "List the available drills, each with its predicted impact",
		Long:  "Predict the impact of each drill from the cluster's current state and timeouts. Nothing is changed."}
	return drilling(cmd, &f, func(_ *session, r *drill.Runner) error {
		sc, err := r.Survey(cmd.Context())
		if err != nil {
			return err
		}
		list, err := sc.List(cmd.Flags().Args())
		if err != nil {
			return err
		}
		for _, flaw := range sc.Flaws {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: no drill can run until this is resolved:", flaw)
		}
		return f.print(cmd, list.Forecast(), "forecast", list)
	})
}

func drillRunCommand() *cobra.Command {
	var f form
	var to reportFiles
	var which drill.Choice
	var yes, outage bool
	var hold time.Duration
	var losses apply.Operation
	cmd := &cobra.Command{Use: "run NAME… | --all | --random N", Short: "Inject faults, measure their impact, and undo them",
		Example: "  quorate drill run -f prod.yaml kill-apiserver cut@leader\n  quorate drill run --random 3 --yes --junit drills.xml",
		Long: `Show the predictions, ask for confirmation, and run the drills one at a time. Hosts undo their
faults on their own ten seconds after they last heard from quorate; Ctrl-C undoes them immediately.
Exit codes: 0 all passed, 1 a budget was exceeded or a drill failed, 3 refused.`,
		Args: func(_ *cobra.Command, args []string) error {
			if which.Names = args; model.Ordinal(len(args) > 0)+model.Ordinal(which.All)+model.Ordinal(which.Random > 0) != 1 {
				return errors.New("specify drills by name, or pass either --all or --random N; quorate drill list shows them")
			}
			return nil
		}}
	cmd.Flags().BoolVar(&which.All, "all", false, "run every drill that can run on this cluster")
	cmd.Flags().IntVar(&which.Random, "random", 0, "run this many drills, chosen at random")
	cmd.Flags().Uint64Var(&which.Seed, "seed", 0, "repeat the selection of an earlier --random")
	cmd.Flags().DurationVar(&hold, "for", 0, "how long to hold each fault (default: until the cluster has recovered)")
	cmd.Flags().BoolVar(&outage, "accept-outage", false, "allow drills for which an outage is predicted")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	lossFlags(cmd, &losses)
	to.flags(cmd)
	return drilling(cmd, &f, func(s *session, r *drill.Runner) error {
		r.For, r.AcceptOutage = hold, outage
		r.AcceptLoss = losses.AcceptLoss
		r.ReadyTimeout = losses.ReadyTimeout
		if which.Random > 0 && !cmd.Flags().Changed("seed") {
			which.Seed = rand.Uint64N(1e6)
			fmt.Fprintf(cmd.ErrOrStderr(), "note: --seed %d repeats this selection\n", which.Seed)
		}
		chosen, err := r.Choose(cmd.Context(), which)
		if errors.As(err, new(drill.RefusedError)) {
			chosen.NotStarted(chosen.Drills)
			chosen.Drills = nil
			return errors.Join(err, writeIfNamed(to.junit, chosen.JUnit))
		}
		if err == nil && !f.json() {
			_, err = fmt.Fprint(cmd.OutOrStdout(), chosen.Forecast())
		} else if err == nil {
			err = emit(cmd, "forecast", chosen)
		}
		if err == nil && !yes {
			err = confirm(cmd, "Inject these faults?")
		}
		if err != nil {
			return err
		}
		return s.drills(cmd, f, r, chosen, to)
	})
}

// drills runs the approved drills. After an interruption, it holds the lock until the cluster has recovered.
func (s *session) drills(cmd *cobra.Command, f form, r *drill.Runner, chosen drill.Report, to reportFiles) error {
	locked, release, err := s.engine.Lock(context.WithoutCancel(cmd.Context()), "drill")
	if err != nil {
		return err
	}
	defer release()
	ctx, stop := context.WithCancel(locked)
	defer stop()
	defer context.AfterFunc(cmd.Context(), func() { stop(); signal.Reset(os.Interrupt, syscall.SIGTERM) })() // a second signal exits
	w := s.watch(cmd, f, "drill")
	defer w.close()
	r.Say = func(format string, args ...any) { w.note(engine.Note, fmt.Sprintf(format, args...), nil) }
	report := drill.Report{Cluster: chosen.Cluster, At: chosen.At, NotRun: chosen.NotRun}
	for i := 0; i < len(chosen.Drills) && err == nil; i++ {
		var d drill.Drill
		if d, err = r.Run(ctx, chosen.Drills[i].Name); d.Verdict != "" {
			r.Say("%s: %s", d.Name, d.Verdict)
			report.Drills = append(report.Drills, d)
			if unkept := keepReport(w.journal.about, report); unkept != nil {
				r.Say("the report could not be saved: %v", unkept)
			}
		} else if err != nil {
			report.NotRun = append(report.NotRun, drill.NotRun{Name: chosen.Drills[i].Name, Why: err.Error(), Failed: true})
		}
		if err != nil {
			report.NotStarted(chosen.Drills[i+1:])
		}
	}
	_, left := r.Cleanup(context.WithoutCancel(ctx))
	err = errors.Join(err, left, context.Cause(locked))
	w.note(runEnd, "drill", err)
	if w.close(); len(report.Drills) == 0 {
		return errors.Join(err, writeIfNamed(to.junit, report.JUnit))
	}
	showErr := to.show(cmd, f, report, nil) // even after a failure
	return cmp.Or(err, showErr)
}

func drillUndoCommand() *cobra.Command {
	var f form
	cmd := &cobra.Command{Use: "undo", Example: "  quorate drill undo -f prod.yaml", Short: "Undo anything that a drill left behind",
		Args: cobra.NoArgs,
		Long: "Undo the faults of any drill, including one that is running, and remove its objects from the cluster."}
	return drilling(cmd, &f, func(_ *session, r *drill.Runner) error {
		did, err := r.Undo(cmd.Context())
		if len(did) == 0 && err != nil {
			return err
		}
		text := cmp.Or(strings.Join(did, "\n"), "found nothing left by a drill") + "\n"
		if err := f.print(cmd, text, "undone", map[string]any{"did": append([]string{}, did...)}); err != nil {
			return err
		}
		return err
	})
}
