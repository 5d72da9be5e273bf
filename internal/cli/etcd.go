package cli

import (
	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/ops/status"
	"quorate.dev/quorate/internal/reconcile/observe"
)

// etcdCommand returns `quorate etcd` and its subcommands.
func etcdCommand() *cobra.Command {
	return group(&cobra.Command{
		Use: "etcd", Example: "  quorate etcd status -f prod.yaml",
		Short: "Recover etcd from quorum loss, save and restore snapshots, and maintain it",
	}, etcdStatusCommand(), etcdMembersCommand(), snapshotCommand(), defragCommand(), alarmCommand(), recoverCommand(),
		restoreCommand(), etcdHistoryCommand())
}

func etcdStatusCommand() *cobra.Command {
	return etcdReportCommand("status", "Show every member: leader, database size, raft progress, and what is down",
		`Query each member directly; one that does not respond is shown as DOWN, with the reason.
Exits with 0 if everything is healthy, and with 1 if something is down, an alarm is active,
or etcd is unreachable.`,
		func(e status.Etcd) (string, bool) { return e.Text(), len(e.Problems()) == 0 })
}

func etcdMembersCommand() *cobra.Command {
	return etcdReportCommand("members", "List members (quorum read)",
		`Show etcd's member list. Exits with 1 if no quorum confirmed the list, which may
then be out of date.`,
		func(e status.Etcd) (string, bool) {
			if e.Err != "" {
				return e.Text(), false
			}
			return e.MembersText(), e.Agreed
		})
}

func etcdReportCommand(name, short, long string, show func(status.Etcd) (text string, healthy bool)) *cobra.Command {
	cmd := &cobra.Command{
		Use: name, Short: short, Long: long, Example: "  quorate etcd " + name + " -f prod.yaml", Args: cobra.NoArgs,
	}
	return withObservation(cmd, noArtifacts, func(s *session, ob *observe.Observation, f form) error {
		e := status.EtcdOf(ob)
		text, healthy := show(e)
		return f.verdict(cmd, text, "etcd", e, healthy)
	})
}
