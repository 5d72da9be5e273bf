package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/client/etcd/defrag"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/util/plain"
)

func defragCommand() *cobra.Command {
	var only string
	var outage, compact bool
	cmd := &cobra.Command{
		Use: "defrag", Example: "  quorate etcd defrag -f prod.yaml --host cp2",
		Short: "Defragment etcd, one member at a time",
		Long: `Defragment one member at a time, followers first; the leader transfers leadership before
its turn. All members must be healthy before the next one starts. The command refuses to run
while a member is down, unless --host selects a member that is not needed for quorum. With
a single voter it needs --accept-outage.

A database that has reached its quota needs --compact, because the API server, which normally
compacts history every five minutes, can no longer do so.`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&only, "host", "", "defragment only the member on this host")
	cmd.Flags().BoolVar(&compact, "compact", false, "compact all history first; watches that lag behind must restart")
	cmd.Flags().BoolVar(&outage, "accept-outage", false, "accept that the only voter is unavailable in the meantime")
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		s, err := t.openFor(cmd, only)
		if err != nil {
			return err
		}
		defer s.close()
		var done []defrag.Result
		err = s.maintain(cmd, f, "etcd defrag", "defrag", true, func(ctx context.Context, g *etcdadmin.Guard) (any, error) {
			var err error
			done, err = g.Defrag(ctx, model.HostID(only), outage, compact)
			return map[string]any{"members": done}, err
		})
		if !f.json() && len(done) > 0 {
			var rows plain.Table
			rows.Row("HOST\tBEFORE\tAFTER")
			for _, d := range done {
				rows.Row(d.Host, mib(d.Before), mib(d.After))
			}
			fmt.Fprint(cmd.OutOrStdout(), rows.String())
		}
		return err
	})
}

func alarmCommand() *cobra.Command {
	return group(&cobra.Command{
		Use: "alarm", Example: "  quorate etcd alarm list -f prod.yaml",
		Short: "List and disarm etcd alarms",
		Long: `etcd raises NOSPACE when a database reaches its quota (writes fail, deletes still work), and
CORRUPT when a member's data differs from the other members'. An alarm stays active until it
is disarmed, even after its cause is gone.`,
	}, alarmListCommand(), alarmDisarmCommand())
}

func alarmListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Example: "  quorate etcd alarm list -f prod.yaml",
		Short: "List active alarms",
		Args:  cobra.NoArgs,
	}
	return withGuard(cmd, func(_ *session, g *etcdadmin.Guard, f form) error {
		alarms, err := g.Alarms(cmd.Context())
		if err != nil {
			return err
		}
		return f.print(cmd, alarmTable(alarms), "alarms", alarmsDoc(alarms))
	})
}

// alarmsDoc wraps a list of alarms in a JSON object. An empty list encodes as [], not null.
func alarmsDoc(alarms []etcdadmin.Alarm) any {
	return map[string]any{"alarms": append([]etcdadmin.Alarm{}, alarms...)}
}

func alarmTable(alarms []etcdadmin.Alarm) string {
	if len(alarms) == 0 {
		return "no alarms\n"
	}
	var b plain.Table
	b.Row("HOST\tMEMBER\tALARM")
	for _, a := range alarms {
		host := cmp.Or(string(a.Host), "no longer a member")
		b.Row(host, a.Member, a.Kind)
	}
	return b.String()
}

func alarmDisarmCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use: "disarm", Example: "  quorate etcd alarm disarm -f prod.yaml",
		Short: "Disarm all alarms once their cause is gone",
		Long: `Show the active alarms and disarm them after confirmation. NOSPACE is not disarmed while a
database is still at its quota, because the next write would raise it again: delete what you
do not need, then run quorate etcd defrag --compact.`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return withGuard(cmd, func(s *session, g *etcdadmin.Guard, f form) error {
		alarms, err := g.Alarms(cmd.Context())
		if err != nil {
			return err
		}
		if !f.json() {
			fmt.Fprint(cmd.OutOrStdout(), alarmTable(alarms))
		}
		if len(alarms) == 0 {
			return f.print(cmd, "", "alarms", alarmsDoc(nil))
		}
		notes, err := etcdadmin.MayDisarm(alarms, g.Seen.Etcd)
		if err != nil {
			return err
		}
		for _, l := range notes {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", l)
		}
		if !yes {
			if err := confirm(cmd, "Disarm these alarms?"); err != nil {
				return err
			}
		}
		return s.maintain(cmd, f, "etcd alarm disarm", "alarms", true, func(ctx context.Context, g *etcdadmin.Guard) (any, error) {
			return alarmsDoc(alarms), g.Disarm(ctx, alarms)
		})
	})
}
