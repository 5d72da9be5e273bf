package cli

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/check/cis"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
)

// doctorCommand returns `quorate doctor` and its subcommands.
func doctorCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "doctor", Example: "  quorate doctor -f prod.yaml\n  quorate doctor --host root@10.0.0.11\n" +
			"  quorate doctor hosts -f prod.yaml\n  quorate doctor lb haproxy.cfg",
		Short: "Diagnose a cluster; check hosts, load balancers and stale references",
		Long: `Diagnose what is wrong with a cluster and list the causes, most likely first, each with its
fix. Nothing is changed. Exits with 1 if it finds a problem or could not query something.
With --host, it needs neither a cluster file nor a working API. It starts with that host; if it
finds no fault on a control plane node, it goes on to the whole cluster, discovered as by adopt.`,
		Args: cobra.ArbitraryArgs,
	}
	cmd.AddCommand(hostsCommand(), cisCommand(), doctorLBCommand(), doctorRefsCommand(), doctorUpgradeCommand())
	var one oneHost
	one.flags(cmd)
	return withTarget(cmd, func(t *target, f form, args []string) error {
		if len(args) == 0 && one.isRequested(cmd) {
			return one.diagnose(cmd, t, f)
		}
		if _, err := os.Stat(t.file); len(args) > 0 || err != nil && cmd.Flags().NFlag() == 0 {
			return subcommands(cmd, args)
		}
		s, ob, err := t.observe(cmd, artifactNamesForDoctor)
		if err != nil {
			return err
		}
		defer s.close()
		if ob, err = s.afterCrash(cmd.Context(), ob); err != nil {
			return err
		}
		r := s.diagnose(cmd, ob)
		return f.findings(cmd, r.Text(), "doctor", r, r.OK())
	})
}

// artifactNamesForDoctor is like artifactNames, but does without whatever is unavailable, because doctor shows no changes.
func artifactNamesForDoctor(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	arts, err := t.fetcher(cmd, file).Names(cmd.Context(), func(string, error) error { return nil }, func(artifact.File, string) {})
	if err != nil {
		return noArtifacts(cmd, t, file)
	}
	return arts, nil
}

func cisCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cis", Example: "  quorate doctor cis -f prod.yaml\n  quorate doctor cis -f prod.yaml -o json",
		Short: "Check the hosts against the CIS Kubernetes benchmark",
		Long: `Check the hosts against sections 1 to 4 of the CIS Kubernetes benchmark, numbered as in
kube-bench's cis-1.12. Nothing is changed. It evaluates what it observes on the hosts:
process arguments, file modes and owners, and configuration files. Checks that the
benchmark calls manual are marked as such, and are still evaluated where possible.
docs/security.md explains the checks that do not pass.
Exits with 1 if an automated check fails or a host could not be queried, otherwise with 0.`,
		Args: cobra.NoArgs,
	}
	return withSession(cmd, noArtifacts, func(s *session, f form) error {
		r := cis.Run(cmd.Context(), goal.LayoutOf(s.file), s.targets())
		return f.findings(cmd, r.Text(), "cis", r, r.Passed())
	})
}

func (s *session) targets() (out []cis.Target) {
	for _, h := range s.file.SSHHosts() {
		id := model.HostID(h.Name)
		t := cis.Target{ID: id, Host: s.hosts[id]}
		if h.Has(spec.RoleControlPlane) {
			t.Roles |= model.ControlPlane
		}
		if h.Has(spec.RoleWorker) {
			t.Roles |= model.Worker
		}
		if h.Has(spec.RoleLoadBalancer) {
			t.Roles |= model.LoadBalancerHost
		}
		if slices.ContainsFunc(s.file.EtcdHosts(), func(e spec.Host) bool { return e.Name == h.Name }) {
			t.Roles |= model.EtcdHost
		}
		out = append(out, t)
	}
	return out
}
