package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/check/preflight"
	"quorate.dev/quorate/internal/ops/apply"
	"quorate.dev/quorate/internal/reconcile/observe"
)

func hostsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "hosts", Example: "  quorate doctor hosts -f prod.yaml\n  quorate doctor hosts -f prod.yaml -o json",
		Short: "Run preflight checks on the hosts in the file",
		Long: `Check all hosts at once and show every problem with its fix: CPUs, memory, disk space, fsync
latency of etcd's disk, duplicate names and addresses, routes, MTU, ports blocked by a
firewall, and anything that would block a plan. On etcd hosts it writes a small file and
deletes it. Blocking problems prevent a cluster from working; warnings are left to your
judgment. Plan and apply run the same checks on new hosts.
Exits with 0 if it finds nothing, otherwise with 1.`,
		Args: cobra.NoArgs,
	}
	return withObservation(cmd, proxyModes, func(s *session, ob *observe.Observation, f form) error {
		r := s.operation(apply.Operation{}).Preflight(ob).Run(cmd.Context(), true)
		r.Findings = append(preflight.Blockers(ob), r.Findings...)
		return f.findings(cmd, r.Text(), "hosts", r, r.OK())
	})
}

// runningHostChecks are the values of --ignore-host-checks that concern the cluster's existing hosts.
const runningHostChecks = "pod-network, certificates, checkpoint, disk, files, runtime, swap, cgroup-driver, force-new-cluster, or all"

func ignoreFlag(cmd *cobra.Command, into *[]string) {
	cmd.Flags().StringSliceVar(into, "ignore-host-checks", nil, "proceed even if these checks fail: any that quorate doctor hosts "+
		"names, "+runningHostChecks)
}
