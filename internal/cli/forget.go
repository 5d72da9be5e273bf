package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
)

func forgetCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "forget HOST",
		Short: "Stop tracking a removed host that cannot be cleaned up",
		Long: `Apply cleans up a host that is removed from the file. If the host is dead by then, the
cluster keeps tracking it, and plan and status list it until its cleanup is verified. Use
forget for a host that will never come back. It changes nothing on the host, and tells you
what may remain there.`,
		Example: "  quorate forget -f prod.yaml old1",
		Args:    cobra.ExactArgs(1),
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for the host's name")
	return withSession(cmd, noArtifacts, func(s *session, f form) error {
		return s.forget(cmd, f, model.HostID(cmd.Flags().Arg(0)), yes)
	})
}

// forget asks for confirmation before it takes the lock, and observes the cluster again under the lock.
func (s *session) forget(cmd *cobra.Command, f form, id model.HostID, yes bool) error {
	if _, named := s.file.Host(string(id)); named {
		return engine.NotForgottenError{Host: id, Why: "it is still in the file; remove it from the file and apply first"}
	}
	ob, err := s.engine.Observe(cmd.Context())
	if err != nil {
		return err
	}
	left, err := engine.Forgettable(ob, id)
	if err != nil {
		return err
	}
	if !yes {
		if err := typed(cmd, remains(left)+"\nType the host's name to confirm: ", string(id)); err != nil {
			return err
		}
	}
	ctx, release, err := s.engine.Lock(cmd.Context(), "forget "+string(id))
	if err != nil {
		return err
	}
	defer release()
	if ob, err = s.engine.Observe(ctx); err != nil {
		return err
	}
	if left, err = engine.Forgettable(ob, id); err != nil {
		return err
	}
	if err := s.engine.Forget(ctx, ob, id); err != nil {
		return err
	}
	if yes {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", remains(left))
	}
	return f.print(cmd, fmt.Sprintf("%s is no longer tracked\n", id), "forgotten",
		forgottenDoc{Host: left.Name, Address: left.Address, Remains: remains(left)})
}

// remains describes what may be left on a host that was never cleaned up.
func remains(d kubeapi.Departed) string {
	what := "a node certificate and the data of its pods"
	if len(d.Roles) == 0 || slices.Contains(d.Roles, spec.RoleControlPlane) || slices.Contains(d.Roles, spec.RoleEtcd) {
		what = "this cluster's keys, which give anyone administrator access, and all etcd data"
	}
	return fmt.Sprintf("%s (%s) was never verified as cleaned up: it may still hold %s. Wipe its disk before you boot it again or "+
		"dispose of it.",
		d.Name, d.Address, what)
}
