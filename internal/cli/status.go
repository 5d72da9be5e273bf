package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/check/health"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// errUnhealthy makes a command such as `status` exit with 1 without an error message, because its output already shows the reason.
var errUnhealthy = errors.New("something is down")

func statusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "status", Example: "  quorate status -f prod.yaml\n  quorate status -f prod.yaml -o json",
		Short: "Show the cluster's health and what losing any one host would do",
		Long: `Observe the hosts without changing anything. Status works while hosts are down, and reports
what it could not reach. Exits with 0 if everything is healthy, and with 1 if something is
down or unreachable, backups are failing, or a certificate that apply does not renew, such as a
CA, expires within 30 days. Pending changes and certificates that are due for renewal are listed,
but do not affect the exit code.`,
		Args: cobra.NoArgs,
	}
	return withObservation(cmd, artifactNamesForStatus, func(s *session, ob *observe.Observation, f form) (err error) {
		if ob, err = s.afterCrash(cmd.Context(), ob); err != nil {
			return err
		}

		desired := ob
		if s.engine.KeepsVersions() {
			if desired, err = s.engine.ObserveForUpgrade(cmd.Context()); err != nil {
				return err
			}
		}
		targets, _, err := s.engine.Targets(cmd.Context(), desired, 0)
		if err != nil {
			return err
		}
		p := engine.CombinedPlan(targets)
		st := status.Of(ob, &p, "", time.Now())
		if desired != ob {
			st.AwaitsUpgrade(desired)
		}
		if found := desired.Reverts(s.engine.Source); found.Evidence != "" {
			st.Notes = append(append(st.Notes, found.Reverts...), "this file seems to be an older copy: "+found.Evidence)
		}
		s.completeStatus(cmd.Context(), ob, &st)
		text := st.Text()
		if ob.Have.SeenLost() {
			text += fmt.Sprintf("\nnext: %s\n", recoveryAdvice(cmd, ob.Have))
		}
		return f.verdict(cmd, text, "status", st, st.Healthy)
	})
}

// afterCrash returns a new observation if this one has caught a crash-looping component while it ran.
func (s *session) afterCrash(ctx context.Context, ob *observe.Observation) (*observe.Observation, error) {
	if !health.AwaitExit(ctx, ob, s.hosts) {
		return ob, nil
	}
	return s.engine.Observe(ctx)
}

// completeStatus adds what an observation does not read from the API.
func (s *session) completeStatus(ctx context.Context, ob *observe.Observation, st *status.Status) {
	api := s.engine.AnyAPI(ctx, ob)
	if api == nil || ob.API.Err != nil {
		return
	}
	unscheduled := kubeapi.ListPodsOnce(ctx, api.Raw, "spec.nodeName=")
	report := health.Query(ctx, ob, s.hosts, api.Raw, unscheduled, time.Now())
	st.AddHealth(report)
	if report.ApplicationsLackPods {
		st.AddSandboxErrors(api.SandboxErrors(ctx))
	}

	var err error
	st.Drills, err = api.Verdicts(ctx)
	if err != nil {
		st.Notes = append(st.Notes, "could not read the drill results: "+err.Error())
	}
}
