package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/cli/htmlreport"
	"quorate.dev/quorate/internal/client/traffic"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
)

func planCommand() *cobra.Command {
	var op apply.Operation
	var html string
	cmd := &cobra.Command{
		Use: "plan", Example: "  quorate plan -f prod.yaml",
		Short: "Show what apply would do, in what order, and the effect of losing a host along the way",
		Long: "Observe the hosts and show the steps; nothing is changed. Exit codes: 0 no changes, 2 changes are pending, " +
			"3 blocked.",
		Args: cobra.NoArgs,
	}
	revertFlag(cmd, &op.AcceptRevert)
	htmlFlag(cmd, &html, "the plan")
	ignoreFlag(cmd, &op.IgnoreHostChecks)
	ignoreUpgradeFlag(cmd, &op.IgnoreUpgradeChecks)
	return withSession(cmd, artifactNames, func(s *session, f form) error {
		c, err := s.operation(op).Plan(cmd.Context())
		if err != nil {
			return err
		}
		warnOf(cmd, c)
		p := c.Plan()
		if err := f.print(cmd, c.Text(), "plan", p); err != nil {
			return err
		}
		if err := writeIfNamed(html, func() ([]byte, error) { return htmlreport.Plan(p) }); err != nil {
			return err
		}
		sayMissing(cmd, c.Targets)
		switch {
		case len(p.Blocked) > 0:
			return reportedError{engine.BlockedError{Plan: p}}
		case !p.Empty():
			return errChanges
		}
		return nil
	})
}

func applyCommand() *cobra.Command {
	op := apply.Operation{MeasureDisks: true}
	var yes, probe, forceDrain, keepKeys bool
	var drainTime time.Duration
	cmd := &cobra.Command{
		Use: "apply", Example: "  quorate apply -f prod.yaml\n  quorate apply -f prod.yaml --yes --probe",
		Short: "Make the cluster match the file",
		Long: `Show the plan, ask for confirmation and carry it out. This is how you create a cluster, add or
remove nodes, upgrade, renew certificates and repair hosts. Apply can be interrupted or killed
at any time: the next apply continues from the current state.

Exit codes: 0 nothing is left to do, 1 failed or waiting for unreachable hosts, 3 blocked or declined.`,
		Args: cobra.NoArgs,
	}
	withSession(cmd, artifactNames, func(s *session, f form) error {
		if err := s.prepareGate(cmd, &op.Gate); err != nil {
			return err
		}
		s.engine.DrainTime, s.engine.ForceDrain = drainTime, forceDrain
		s.engine.KeepKeys(keepKeys)
		c, err := s.operation(op).Plan(cmd.Context())
		if err != nil {
			return err
		}
		if err := agree(cmd, f, c, yes); err != nil || c.Empty() {
			return err
		}
		if !c.Plan().Empty() {
			if err := s.fetchForTargets(cmd, c.Targets); err != nil {
				return err
			}
		}
		return s.probed(cmd, f, c.Seen, probe, func() error {
			err := s.apply(cmd, f, c, "apply")
			if err != nil && !errors.As(err, new(apply.StoppedError)) {
				return c.Explain(cmd.Context(), err)
			}
			return errors.Join(err, s.sayStale(cmd, f, s.refs().Gone(c.Seen)))
		})
	})
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&probe, "probe", false, "query the cluster 10 times a second during the change and report what clients would "+
		"have noticed")
	cmd.Flags().DurationVar(&drainTime, "drain-timeout", engine.DrainTime, "how long draining a host may take")
	cmd.Flags().BoolVar(&forceDrain, "force-drain", false, "delete pods that no controller recreates, and proceed when the drain times out")
	cmd.Flags().BoolVar(&keepKeys, "keep-keys", false, "let removed hosts keep their copies of the cluster's keys and etcd data")
	cmd.Flags().BoolVar(&op.AcceptOutage, "accept-outage", false,
		"allow steps that interrupt the API, etcd, or a worker's connection to the API")
	ignoreFlag(cmd, &op.IgnoreHostChecks)
	ignoreUpgradeFlag(cmd, &op.IgnoreUpgradeChecks)
	revertFlag(cmd, &op.AcceptRevert)
	gateFlags(cmd, &op, "upgraded host")
	eventFlags(cmd, "(the plan, then one event per line)")
	return cmd
}

func revertFlag(cmd *cobra.Command, accept *bool) {
	cmd.Flags().BoolVar(accept, "accept-revert", false, "allow a file that seems to be older than the last applied one to revert changes")
}

// operation adds the session's cluster to the options that flags have set.
func (s *session) operation(o apply.Operation) apply.Operation {
	o.Engine, o.Hosts, o.Place = s.engine, s.hosts, s.target.place
	return o
}

// warnOf prints the warnings of the preflight checks.
func warnOf(cmd *cobra.Command, c *apply.Change) {
	for _, f := range c.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", f.Summary())
	}
}

// agree shows a plan and asks for confirmation.
func agree(cmd *cobra.Command, f form, c *apply.Change, yes bool) error {
	warnOf(cmd, c)
	p := c.Plan()
	if len(p.Blocked) > 0 {
		return c.Refusal()
	}
	if err := f.tell(cmd, c.Text(), "plan", p); err != nil || p.Empty() {
		return err
	}
	if err := c.Refusal(); err != nil || yes || len(p.Stages) == 0 {
		return err
	}
	return confirm(cmd, "Apply these changes?")
}

// apply runs an approved change under the cluster lock.
func (s *session) apply(cmd *cobra.Command, f form, c *apply.Change, doing string) error {
	begun := time.Now()
	w := s.watch(cmd, f, doing)
	defer w.close()
	if err := c.Apply(cmd.Context(), doing, w.end); err != nil {
		return err
	}
	w.close()
	if !f.json() {
		fmt.Fprintf(cmd.OutOrStdout(), "done in %s\n", time.Since(begun).Round(100*time.Millisecond))
	}
	return nil
}

// probeReport is the context key of a *traffic.Report that receives the results of --probe.
type probeReport struct{}

// probed calls do. If probe is set, it sends requests to the cluster in the meantime and reports the results.
func (s *session) probed(cmd *cobra.Command, f form, ob *observe.Observation, probe bool, do func() error) error {
	if !probe {
		return do()
	}
	p, err := s.engine.Probe(cmd.Context(), ob)
	if err != nil {
		return fmt.Errorf("--probe: %w; apply without it", err)
	}
	if p.Waits() && !f.json() {
		fmt.Fprintln(cmd.ErrOrStderr(), "probe: not started yet; the run goes ahead, and the probe starts once it has a route to the API")
	}
	failed := do()
	report, err := p.Stop(context.WithoutCancel(cmd.Context()))
	switch {
	case errors.Is(err, engine.ErrNeverQueried) && failed != nil:
		return failed // that is the cause
	case errors.Is(err, engine.ErrNeverQueried):
		return fmt.Errorf("--probe: %w", err)
	}
	if into, ok := cmd.Context().Value(probeReport{}).(*traffic.Report); ok {
		*into = report
	}
	j := openJournal(s.file, s.engine.ClusterID, s.origin)
	j.add(p.Event(s.engine.RunID(), report))
	_ = j.close() // the run has already warned about an unwritable journal
	if f.json() {
		err = errors.Join(err, emit(cmd, "probe", map[string]any{"report": report}))
	} else {
		fmt.Fprintln(cmd.OutOrStdout(), report)
	}
	return errors.Join(failed, err)
}
