package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/reconcile/observe"
)

// group makes cmd a parent command that does nothing but hold subcommands.
func group(cmd *cobra.Command, members ...*cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = cobra.ArbitraryArgs, subcommands
	cmd.AddCommand(members...)
	return cmd
}

// withForm adds --output to cmd, and sets its run function.
func withForm(cmd *cobra.Command, run func(f form, args []string) error) *cobra.Command {
	var f form
	f.flags(cmd, "")
	cmd.RunE = func(_ *cobra.Command, args []string) error { return run(f, args) }
	return cmd
}

// withTarget is like withForm, and also adds the flags that select a cluster.
func withTarget(cmd *cobra.Command, run func(t *target, f form, args []string) error) *cobra.Command {
	var t target
	t.flags(cmd)
	return withForm(cmd, func(f form, args []string) error { return run(&t, f, args) })
}

// withSession is like withTarget, and also opens a session with the cluster before it calls run.
func withSession(cmd *cobra.Command, get artifactLoader, run func(*session, form) error) *cobra.Command {
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		s, err := t.open(cmd, get)
		if err != nil {
			return err
		}
		defer s.close()
		return run(s, f)
	})
}

// withObservation is like withSession, and also observes the cluster before it calls run.
func withObservation(cmd *cobra.Command, get artifactLoader, run func(*session, *observe.Observation, form) error) *cobra.Command {
	return withSession(cmd, get, func(s *session, f form) error {
		ob, err := s.engine.Observe(cmd.Context())
		if err != nil {
			return err
		}
		return run(s, ob, f)
	})
}
