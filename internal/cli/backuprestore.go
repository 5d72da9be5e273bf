package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/recovery"
)

func backupRestoreCommand() *cobra.Command {
	var b backupSource
	var to string
	r := recoveryCmd{request: recovery.Request{Whole: true}}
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
			"  quorate backup restore " + exampleLocation + " -i backup.key \\\n    -f prod-restore/cluster.yaml --at 14:05",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			onHosts := cmd.Flags().Changed("file")
			if onHosts && to != "" {
				return usageError{errors.New("give either --file or --to-dir")}
			} else if r.request.Keys != "" {
				return usageError{errors.New("the keys come from the backup: name one of its archives with --keys-archive. To use keys from " +
					"elsewhere, pass --to-dir, then run quorate etcd restore --keys")}
			} else if !onHosts && (r.yes || r.request.Host != "") {
				return usageError{errors.New("--yes and --host need the cluster file with the hosts to restore on: give --file")}
			}
			return b.inPrivate(cmd, func(dir string) error {
				if !onHosts {
					return b.export(cmd, r.output, args[0], dir, to)
				}
				return b.restore(cmd, &r, args[0], dir)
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

// restore fetches a backup into dir, and restores the cluster from it.
func (b *backupSource) restore(cmd *cobra.Command, r *recoveryCmd, location, dir string) error {
	s, err := r.open(cmd)
	if err != nil {
		return err
	}
	defer s.close()
	if err := b.trustCluster(cmd, s); err != nil {
		return err
	}
	got, err := b.fetch(cmd, location, dir, false)
	if err != nil {
		return err
	}
	request := got.AsSource(r.request, locationOf(cmd, location), b.at, b.point)
	got.Snapshot = "" // a temporary path is of no use in the output
	if err := r.output.tell(cmd, got.Text(), "backup", got); err != nil {
		return err
	}
	return r.recover(cmd, s, request)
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
