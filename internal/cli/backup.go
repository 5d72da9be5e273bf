package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/recovery"
	"quorate.dev/quorate/internal/util/tempdir"
)

const (
	exampleLocation = "https://s3.example.com/backups/prod"
	locationHelp    = "\n\nLOCATION is https://HOST/BUCKET/PREFIX, s3://BUCKET/PREFIX, or a directory on this machine."
)

func backupCommand() *cobra.Command {
	return group(&cobra.Command{
		Use:   "backup",
		Short: "List, verify and restore the encrypted backups outside the cluster",
		Long: `Work with the backups that the hosts upload if the file has spec.keep.backup. These commands
need only the location, read access to it, and the private key. To save a snapshot to a host
or to this machine instead, run quorate etcd snapshot save.`,
		Example: "  quorate backup keygen backup.key\n  quorate backup list " + exampleLocation,
	}, backupKeygenCommand(), backupListCommand(), backupVerifyCommand(), backupRestoreCommand())
}

type backupKeyDoc struct {
	Path      string `json:"path"`
	Recipient string `json:"recipient"`
}

func backupKeygenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keygen FILE",
		Short: "Generate a private key for backups, and print its public key",
		Long: `Write a new private key to FILE, in the format of age-keygen, and print its public key for
spec.keep.backup.recipients. Keep the file outside the cluster: no backup can be read without it.`,
		Example: "  quorate backup keygen backup.key",
		Args:    cobra.ExactArgs(1),
	}
	return withForm(cmd, func(f form, args []string) error {
		text, recipient, err := archive.NewIdentity(time.Now())
		if err != nil {
			return err
		}
		if err := createFile(args[0], text, 0o600); errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%w: %s exists, and backups may depend on it; choose another name", errRefused, args[0])
		} else if err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "wrote %s; keep it outside the cluster, because no backup can be read without it\n"+
			"next: add its public key to spec.keep.backup.recipients, then run: quorate apply\n", args[0])
		return f.print(cmd, recipient+"\n", "backupKey", backupKeyDoc{args[0], recipient})
	})
}

func backupListCommand() *cobra.Command {
	var b backupSource
	cmd := &cobra.Command{
		Use:   "list LOCATION",
		Short: "List the clusters, snapshots and recoverable times in a location",
		Long: `List what a location holds. This checks signatures, but downloads no data and needs no
private key; quorate backup verify does the rest.` + locationHelp,
		Example: "  quorate backup list " + exampleLocation + " --s3-profile backup-reader",
		Args:    cobra.ExactArgs(1),
	}
	b.flags(cmd)
	return withForm(cmd, func(f form, args []string) error {
		if err := b.parse(cmd); err != nil {
			return err
		}
		l, err := b.open(cmd, args[0])
		if err != nil {
			return err
		}
		listing, err := l.List(cmd.Context(), b.choice())
		if err != nil {
			return err
		}
		return f.print(cmd, listing.Text(), "backups", listing)
	})
}

func backupVerifyCommand() *cobra.Command {
	var b backupSource
	var all bool
	cmd := &cobra.Command{
		Use:   "verify LOCATION",
		Short: "Download, decrypt and check a backup",
		Long: `Rebuild the snapshot and the keys in a temporary directory, as a restore would, and remove
them again. Exits with 1 if that fails, or if a damaged or forged archive was found.` + locationHelp,
		Example: "  quorate backup verify " + exampleLocation + " -i backup.key --kubeconfig ~/.kube/config",
		Args:    cobra.ExactArgs(1),
	}
	b.flags(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "also read every older archive of the cluster")
	return withForm(cmd, func(f form, args []string) error {
		return b.inPrivate(cmd, func(dir string) error {
			c, err := b.cluster(cmd, args[0])
			if err != nil {
				return err
			}
			v, err := c.Verify(cmd.Context(), b.point, all, dir)
			if err != nil {
				return err
			}
			return f.findings(cmd, v.Text(), "backupVerification", v, v.OK())
		})
	})
}

// inPrivate parses the flags, and calls do with a directory for decrypted data that is removed even if quorate is killed.
func (b *backupSource) inPrivate(cmd *cobra.Command, do func(dir string) error) error {
	if err := b.parse(cmd); err != nil {
		return err
	}
	dir, err := tempdir.New()
	if err != nil {
		return fmt.Errorf("could not create a temporary directory; check TMPDIR: %w", err)
	}
	defer dir.Close()
	return do(dir.Path)
}

func backupRestoreCommand() *cobra.Command {
	var b backupSource
	var to string
	r := recoveryCmd{Request: recovery.Request{Whole: true}}
	cmd := &cobra.Command{
		Use:   "restore LOCATION",
		Short: "Restore a cluster from a backup, on its hosts or on new ones",
		Long: `Restore the latest moment that the backup reaches without a gap, or the one given with --at,
always with the newest keys.

Without --file, this changes no host. It writes the cluster file from the backup to the
directory NAME-restore, for you to enter the new hosts. With --file, it continues as quorate etcd
restore does: it shows the plan and asks for the cluster's name. After an interruption, run the
same command again.` + locationHelp,
		Example: "  quorate backup restore " + exampleLocation + " -i backup.key\n" +
			"  quorate backup restore " + exampleLocation + " -i backup.key -f prod-restore/cluster.yaml --at 14:05",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			onHosts := cmd.Flags().Changed("file")
			if onHosts && to != "" {
				return usageError{errors.New("give either --file or --to-dir")}
			} else if r.Keys != "" {
				return usageError{errors.New("the keys come from the backup; to use others, pass --to-dir, then run quorate etcd restore --keys")}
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
	return r.output.tell(cmd, got.Text(), "backup", got)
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
