package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/feature"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/util/lists"
)

func resetCommand() *cobra.Command {
	var yes, outage bool
	cmd := &cobra.Command{
		Use:   "reset [HOST...]",
		Short: "Destroy the cluster on its hosts, even if it was adopted",
		Long: `Destroy the cluster on all hosts in the file, or on the hosts you specify, after you
confirm by typing its name. All pods there are stopped. Keys, etcd data and configuration are
moved to ` + layout.Quorate().Kept + ` on each host. You can run it again after any interruption.

This also destroys an adopted kubeadm cluster, although quorate did not create it: the kubelet
is disabled, and kubeadm's files and etcd's data are moved away. The container runtime, packages
and an unmanaged etcd stay. Reset does not repair anything.
It refuses a cluster of hand-written units.

To remove only quorate from an adopted cluster and keep the cluster, run quorate leave instead.

To remove one host from a running cluster, remove it from the file and apply instead: that
moves its work elsewhere first.`,
		Example: `  quorate reset -f prod.yaml
  quorate reset -f prod.yaml w3`,
	}
	withSession(cmd, noArtifacts, func(s *session, f form) error {
		args := cmd.Flags().Args()
		if why := feature.Reset.Refusal(s.file.Spec.Origins()); why != "" {
			return fmt.Errorf("%w: %s", errRefused, why)
		}
		ids, err := resetHosts(s.file, args)
		if err != nil {
			return err
		}
		if ids, err = withoutUnmanagedEtcd(s.file, ids, len(args) > 0); err != nil {
			return err
		}
		if len(args) > 0 {
			ob, err := s.engine.Observe(cmd.Context())
			if err != nil {
				return err
			}
			c := s.operation(apply.Operation{AcceptOutage: outage}).ReviewReset(cmd.Context(), ob, ids)
			if err := c.Refusal(); err != nil {
				return err
			}
			for _, text := range slices.Concat(c.Plan().Stages[0].Reasons, c.Plan().Notes) {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", text)
			}
		}
		if !yes {
			name := s.file.Metadata.Name
			if err := typed(cmd, resetOf(s.file, ids)+"Type the cluster's name to confirm: ", name); err != nil {
				return err
			}
		}
		return s.reset(cmd, f, ids)
	})
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "destroy without asking for the cluster's name")
	cmd.Flags().BoolVar(&outage, "accept-outage", false, "accept that the rest of the cluster stops")
	eventFlags(cmd, "(one event per line)")
	return cmd
}

// resetOf describes what a reset removes, and what it leaves on adopted hosts.
func resetOf(file *spec.Cluster, ids []model.HostID) string {
	found := lists.Where(ids, func(id model.HostID) bool { return file.IsFound(string(id)) })
	text := fmt.Sprintf("This destroys the cluster %s on %s.\n", file.Metadata.Name, model.Join(ids, ", "))
	if len(found) > 0 {
		text += "An adopted cluster is destroyed too. To keep it and remove only quorate, run `quorate leave` instead.\n"
		text += fmt.Sprintf("Not set up by quorate: %s. Reset stops the cluster's pods there and disables the kubelet. "+
			"The files that kubeadm wrote,\nincluding keys and etcd data, are moved to %s. The container runtime, packages and the pod network's\n"+
			"files are left in place, and reset lists them.\n", model.Join(found, ", "), layout.Quorate().Kept)
	}
	for _, id := range unmanagedEtcdHosts(file) {
		text += fmt.Sprintf("etcd on %s is not managed by quorate and stays, with all of the cluster's data.\n", id)
	}
	return text
}

// reset resets hosts under the cluster lock. If the lock is unavailable for any reason other than being held, it proceeds with a warning,
// so that workers can be reset while no control plane node responds.
func (s *session) reset(cmd *cobra.Command, f form, ids []model.HostID) error {
	w := s.watch(cmd, f, "reset")
	defer w.close()
	ctx, release, err := s.engine.Lock(cmd.Context(), "reset")
	switch {
	case errors.As(err, new(engine.Held)), cmd.Context().Err() != nil:
		return w.end(cmd.Context(), err)
	case err != nil:
		ctx, release = cmd.Context(), func() {}
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
	}
	defer release()
	return w.end(ctx, s.engine.Reset(ctx, ids...))
}

func resetHosts(file *spec.Cluster, names []string) ([]model.HostID, error) {
	var ids []model.HostID
	for _, h := range file.Spec.Hosts {
		if len(names) == 0 || slices.Contains(names, h.Name) {
			ids = append(ids, model.HostID(h.Name))
		}
	}
	for _, n := range names {
		if _, ok := file.Host(n); !ok {
			return nil, usageError{fmt.Errorf("the file has no host %q", n)}
		}
	}
	return ids, nil
}

// unmanagedEtcdHosts returns the hosts that quorate does not log in to. They run only members of an unmanaged etcd.
func unmanagedEtcdHosts(file *spec.Cluster) []model.HostID {
	id := func(h spec.Host) model.HostID { return model.HostID(h.Name) }
	return lists.Without(lists.Map(file.Spec.Hosts, id), lists.Map(file.SSHHosts(), id))
}

// withoutUnmanagedEtcd leaves those out. It returns an error if the user named one explicitly.
func withoutUnmanagedEtcd(file *spec.Cluster, ids []model.HostID, explicit bool) ([]model.HostID, error) {
	for _, id := range ids {
		if why := feature.ResetHost.HostRefusal(file.OriginOf(string(id), false), id); why != "" && explicit {
			return nil, fmt.Errorf("%w: %s", errRefused, why)
		}
	}
	return lists.Without(ids, unmanagedEtcdHosts(file)), nil
}

// typed asks a question that the user must answer by typing name.
func typed(cmd *cobra.Command, question, name string) error {
	line, err := answer(cmd, question)
	if err == nil && line != name {
		err = fmt.Errorf("%w: %q is not %q", errRefused, line, name)
	}
	return err
}
