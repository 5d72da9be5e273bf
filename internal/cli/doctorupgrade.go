package cli

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/ops/apply"
)

func doctorUpgradeCommand() *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use: "upgrade", Example: "  quorate doctor upgrade -f prod.yaml --to " + artifact.DefaultKubernetes,
		Short: "Check whether the cluster is ready for another Kubernetes version",
		Long: `Find what would block an upgrade or be affected by it: flags and feature gates that the new
version lacks, nodes that are too old, drains that would never finish, webhooks that fail
closed, and calls to APIs that are being removed. Nothing is changed. Plan and apply run the
same checks before an upgrade starts. If the cluster's version is no longer maintained and you
name no newer one, it shows the route to the oldest maintained version.
Exits with 1 if it finds anything. Errors block the upgrade, but warnings do not.`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&to, "to", "", "the target Kubernetes version (default: the one in the file)")
	return withSession(cmd, noArtifacts, func(s *session, f form) error {
		target := cmp.Or(to, s.file.Spec.Kubernetes.Version)
		v, err := artifact.Resolve(target, s.file.Spec.VersionOverrides(target))
		if err != nil {
			return usageError{fmt.Errorf("--to: %w", err)}
		}
		if why := feature.UpgradeTo.VersionRefusal(v.Kubernetes); why != "" {
			return usageError{errors.New(why)}
		}
		ob, err := s.engine.ObserveForUpgrade(cmd.Context())
		if err != nil {
			return err
		}
		r, err := s.operation(apply.Operation{}).Advise(cmd.Context(), ob, v, to != "")
		if err != nil {
			return err
		}
		return f.findings(cmd, r.Text(), "upgrade", r, r.OK())
	})
}

func ignoreUpgradeFlag(cmd *cobra.Command, into *[]string) {
	cmd.Flags().StringSliceVar(into, "ignore-upgrade-checks", nil, "proceed even if these checks fail: any that "+
		"quorate doctor upgrade names, or all")
}
