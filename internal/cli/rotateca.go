package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/rotate"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
)

func rotateCACommand() *cobra.Command {
	var op apply.Operation
	var r rotate.CARequest
	var yes, extend bool
	patience := engine.DrainTime
	cmd := &cobra.Command{
		Use: "ca [kubernetes|etcd|front-proxy]...", Short: "Replace the cluster's certificate authorities",
		Example: "  quorate rotate ca -f prod.yaml\n  quorate rotate ca etcd front-proxy --now -f prod.yaml",
		Long: `Replace the cluster's certificate authorities: those that are named, or else those that are
being rotated, or else all three.
Each run is one phase, with a rolling restart: trust both CAs, switch to the new one, drop
the old one. The plan is shown first. If a run is interrupted, run the command again. Until
the last phase, --rollback returns to the old CA.
With --extend, the CAs keep their keys and get a later expiry date instead. That takes one
run, and also works after they have expired.`,
		Args: cobra.OnlyValidArgs, ValidArgs: lists.Map(pki.CAs, func(ca pki.CA) string { return string(ca) }),
	}
	withSession(cmd, artifactNames, func(s *session, f form) error {
		r.CAs = lists.Where(model.CAKeys, func(k model.Key) bool { return slices.Contains(cmd.Flags().Args(), string(pki.CAOf(k))) })
		s.engine.DrainTime = patience
		plan, how := rotate.PlanCAs, rotation{yes: yes, command: "rotate ca"}
		if extend {
			plan, how.command = rotate.PlanExtension, "rotate ca --extend"
		}
		if extend && r.RestartPods {
			how.question = "Evict the pods that are older than the extension?"
		}
		c, err := plan(cmd.Context(), s.operation(op), r)
		if err != nil {
			return err
		}
		return s.rotate(cmd, f, c, how)
	})
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&op.AcceptOutage, "accept-outage", false,
		"allow restarts of a client's only API server, or of etcd without a spare member")
	cmd.Flags().BoolVar(&r.Now, "now", false, "run all remaining phases, even if kubeconfigs of the old CA are still in use")
	cmd.Flags().BoolVar(&r.Rollback, "rollback", false, "return to the old CA, and drop the new one")
	cmd.Flags().BoolVar(&r.RestartPods, "restart-pods", false, "evict the pods that may not trust the new CA certificate")
	cmd.Flags().BoolVar(&r.SkipPods, "skip-pods", false,
		"switch even if pods that may not trust the new CA remain (those of the network plugin are evicted)")
	cmd.Flags().DurationVar(&patience, "pod-timeout", patience, "how long to wait for an eviction, or for the pod that replaces it")
	cmd.Flags().BoolVar(&extend, "extend", false, "keep the keys, and only give the CAs a later expiry date")
	cmd.MarkFlagsMutuallyExclusive("now", "rollback", "extend")
	cmd.MarkFlagsMutuallyExclusive("skip-pods", "extend")
	ignoreFlag(cmd, &op.IgnoreHostChecks)
	lossFlags(cmd, &op)
	eventFlags(cmd, "(the plan, then one event per line)")
	return cmd
}
