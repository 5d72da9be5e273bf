package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/history"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/recovery"
)

func backupRestoreCommand() *cobra.Command {
	var b backupSource
	var to string
	r := recoveryCmd{Request: recovery.Request{Whole: true}}
	cmd := &cobra.Command{
		Use:   "restore LOCATION",
		Short: "Restore a cluster from a backup, on its hosts or on new ones",
		Long: `Restore the latest moment that the backup reaches without a gap, or the one given with --at,
with the keys of the latest generation.

Without --file, this changes no host. It writes the cluster file from the backup to the
directory NAME-restore, for you to enter the new hosts. With --file, it continues as quorate etcd
restore does: it shows the plan and asks for the cluster's name. After an interruption, run the
same command again.` + restoreHelp + locationHelp,
		Example: "  quorate backup restore " + exampleLocation + " -i backup.key\n" +
			"  quorate backup restore " + exampleLocation + " -i backup.key -f prod-restore/cluster.yaml --at 14:05",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			onHosts := cmd.Flags().Changed("file")
			if onHosts && to != "" {
				return usageError{errors.New("give either --file or --to-dir")}
			} else if r.Keys != "" {
				return usageError{errors.New("the keys come from the backup: name one of its archives with --keys-archive. To use keys from " +
					"elsewhere, pass --to-dir, then run quorate etcd restore --keys")}
			} else if !onHosts && (r.yes || r.Host != "") {
				return usageError{errors.New("--yes and --host need the cluster file with the hosts to restore on: give --file")}
			}
			return b.inPrivate(cmd, func(dir string) error {
				if !onHosts {
					return b.export(cmd, r.output, args[0], dir, to)
				}
				r.prepare = func(s *session) error { return b.supply(cmd, s, &r, args[0], dir) }
				return r.run(cmd)
			})
		},
	}
	b.flags(cmd)
	r.flags(cmd)
	file := cmd.Flags().Lookup("file")
	file.DefValue, file.Usage = "", "the cluster file with the hosts to restore on; - is stdin"
	_ = cmd.Flags().MarkHidden("keys") // they come from the backup
	cmd.Flags().StringVar(&to, "to-dir", "", "write the decrypted snapshot, its keys and the cluster file to this directory, and stop")
	return cmd
}

// supply fetches a backup and makes it the source of a restore.
func (b *backupSource) supply(cmd *cobra.Command, s *session, r *recoveryCmd, location, dir string) error {
	if err := b.trustCluster(cmd, s); err != nil {
		return err
	}
	got, err := b.fetch(cmd, location, dir, false)
	if err != nil {
		return err
	}
	r.Snapshot, r.Keys, r.Origin = got.Snapshot, got.Snapshot+etcd.KeysSuffix, got.Origin
	// The name depends only on the command line, so a rerun resumes even if the restored cluster has uploaded backups by then.
	r.Name, got.Snapshot = fmt.Sprintf("the backup of %s (--at %s)", got.Cluster, host.Quote(b.at)), ""
	r.Location, r.Origin.Kubernetes = locationOf(cmd, location), got.Versions.Kubernetes
	later, _ := history.ParsePoint(b.at, time.Now().AddDate(0, 0, 2)) // parse has validated it
	r.Relative = !later.Time.Equal(b.point.Time)
	return r.output.tell(cmd, got.Text(), "backup", got)
}

// locationOf returns recovery.Request.Location. Different spellings of a directory give the same text.
func locationOf(cmd *cobra.Command, location string) string {
	text := strings.TrimPrefix(strings.TrimSpace(location), "file://")
	if dir, err := filepath.Abs(text); err == nil && !strings.Contains(text, "://") {
		text = dir
	}
	text = strings.TrimSuffix(text, "/")
	for _, name := range []string{"etcd-cluster-id", "snapshot-archive"} {
		if cmd.Flags().Changed(name) {
			text += fmt.Sprintf(" with --%s %s", name, cmd.Flag(name).Value)
		}
	}
	return text
}

// export writes the cluster file to a directory. If the user chose the directory, it also writes the snapshot and the keys.
func (b *backupSource) export(cmd *cobra.Command, f form, location, private, to string) error {
	got, err := b.fetch(cmd, location, private, to == "")
	if err != nil {
		return err
	}
	if err := got.Export(cmp.Or(to, got.Cluster+"-restore")); err != nil {
		return err
	}
	pinTime(cmd, b.point)
	text, next := got.Text(), "quorate backup restore "+host.Quote(location)+repeatedFlags(cmd)
	if to != "" {
		text += fmt.Sprintf("The snapshot is %s, with its keys beside it. Both are unencrypted: delete them when you are done.\n", got.Snapshot)
		next = "quorate etcd restore " + host.Quote(got.Snapshot)
	}
	if got.ClusterFile == "" {
		text += fmt.Sprintf("next: write a cluster file with the new hosts, then run: %s -f FILE\n", next)
	} else {
		text += fmt.Sprintf("The cluster file is %s. No host was changed.\nnext: in that file, replace the lost hosts and add your SSH "+
			"settings (spec.ssh), then run: %s -f %s\n", got.ClusterFile, next, host.Quote(got.ClusterFile))
	}
	return f.print(cmd, text, "backup", got)
}
