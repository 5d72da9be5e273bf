package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/ops/rotate"
)

func rotateCommand() *cobra.Command {
	return group(&cobra.Command{
		Use: "rotate", Example: "  quorate rotate encryption-key -f prod.yaml",
		Short: "Replace a key or CA that has leaked or is old",
	}, rotateKeyCommand(model.EncryptionKey, "Replace the key that encrypts Secrets in etcd"),
		rotateKeyCommand(model.ServiceAccountKey, "Replace the key that signs service account tokens"), rotateCACommand())
}

func rotateKeyCommand(key model.Key, short string) *cobra.Command {
	var op apply.Operation
	var yes, probe, now bool
	cmd := &cobra.Command{
		Use: key.String(), Example: "  quorate rotate " + key.String() + " -f prod.yaml", Short: short,
		Long: short + `.
The API servers first accept both keys, then use the new one, then drop the old one, with
a rolling restart for each phase. The plan is shown first. If the rotation is interrupted,
run the command again.`,
		Args: cobra.NoArgs,
	}
	withSession(cmd, named, func(s *session, f form) error {
		c, err := rotate.Plan(cmd.Context(), s.operation(op), key, now)
		if err != nil {
			return err
		}
		return s.rotate(cmd, f, c, yes, probe)
	})
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&probe, "probe", false, "query the cluster during the rotation and report what clients would have noticed")
	cmd.Flags().BoolVar(&op.AcceptOutage, "accept-outage", false, "allow restarts of the only API server")
	if key == model.ServiceAccountKey {
		cmd.Flags().BoolVar(&now, "now", false, "drop the old key immediately, even though its tokens may still be in use")
	}
	eventFlags(cmd, "(the plan, then one event per line)")
	return cmd
}

// rotate runs a planned rotation once the operator has confirmed it.
func (s *session) rotate(cmd *cobra.Command, f form, c *apply.Change, yes, probe bool) error {
	if err := agree(cmd, f, c, yes); err != nil {
		return err
	}
	if err := s.equip(cmd, c.Plan()); err != nil {
		return err
	}
	return s.probed(cmd, f, c.Seen, probe, func() error { return s.apply(cmd, f, c, "rotate "+cmd.Name()) })
}
