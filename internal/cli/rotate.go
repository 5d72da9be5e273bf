package cli

import (
	"errors"
	"fmt"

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
	withSession(cmd, artifactNames, func(s *session, f form) error {
		c, err := rotate.Plan(cmd.Context(), s.operation(op), key, now)
		if err != nil {
			return err
		}
		return s.rotate(cmd, f, c, rotation{yes: yes, probe: probe, command: "rotate " + key.String()})
	})
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&probe, "probe", false, "query the cluster during the rotation and report what clients would have noticed")
	cmd.Flags().BoolVar(&op.AcceptOutage, "accept-outage", false, "allow restarts of a client's only API server")
	if key == model.ServiceAccountKey {
		cmd.Flags().BoolVar(&now, "now", false, "drop the old key immediately, even though its tokens may still be in use")
	}
	ignoreFlag(cmd, &op.IgnoreHostChecks)
	lossFlags(cmd, &op)
	eventFlags(cmd, "(the plan, then one event per line)")
	return cmd
}

// rotation says how to run a planned rotation.
type rotation struct {
	yes, probe bool
	command    string // for the journal and the lock
	// question confirms work that follows the plan. It is asked if the plan has no steps to confirm.
	question string
}

// rotate runs a planned rotation once the operator has confirmed it.
func (s *session) rotate(cmd *cobra.Command, f form, c *apply.Change, how rotation) error {
	if err := agree(cmd, f, c, how.yes); err != nil {
		return err
	}
	if how.question != "" && !how.yes && len(c.Plan().Stages) == 0 {
		if err := confirm(cmd, how.question); err != nil {
			return err
		}
	}
	if err := s.fetchForPlan(cmd, c.Plan()); err != nil {
		return err
	}
	err := s.probed(cmd, f, c.Seen, how.probe, func() error { return s.apply(cmd, f, c, how.command) })
	if errors.As(err, new(apply.UnverifiedError)) {
		return fmt.Errorf("the keys were changed as planned, but %w\nDo not repeat the rotation: fix the cause, and run `%s`, "+
			"which repeats the check", err, command(cmd, "apply"))
	}
	return err
}
