package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/agent"
	"quorate.dev/quorate/internal/backup/archive"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/util/tempdir"
)

const (
	exampleLocation = "https://s3.example.com/backups/prod"
	locationHelp    = "\n\nLOCATION is https://HOST/BUCKET/PREFIX, s3://BUCKET/PREFIX, or a directory on this machine."
)

func backupCommand() *cobra.Command {
	return group(&cobra.Command{
		Use:   "backup",
		Short: "Make, list, verify and restore encrypted off-site backups",
		Long: `Work with the backups that the hosts upload if the file has spec.keep.backup. List, verify
and restore need only the location, read access to it, and the private key. To save a snapshot
to a host or to this machine instead, run quorate etcd snapshot save.`,
		Example: "  quorate backup keygen backup.key\n  quorate backup list " + exampleLocation,
	}, backupKeygenCommand(), backupNowCommand(), backupListCommand(), backupVerifyCommand(), backupRestoreCommand())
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

func backupNowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "now",
		Short: "Make a complete backup, and wait until it is uploaded",
		Long: `Have the hosts upload the cluster's keys and a new snapshot to the location in spec.keep.backup,
as their maintenance timers do on schedule. Exits with 0 only if both have passed the hosts'
checks, and were uploaded. quorate backup verify then shows that they can be read back.`,
		Example: "  quorate backup now -f prod.yaml",
		Args:    cobra.NoArgs,
	}
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		s, err := t.open(cmd, noArtifacts)
		if err != nil {
			return err
		}
		defer s.close()
		var made agent.Backup
		err = s.maintain(cmd, f, "backup now", "backupMade", false, func(ctx context.Context, g *etcdadmin.Guard) (any, error) {
			made, err = g.BackUp(ctx)
			return made, err
		})
		if err == nil && !f.json() {
			fmt.Fprintf(cmd.OutOrStdout(), "Backed up revision %d to %s:\n  %s\n  %s\n", made.Revision, made.Location, made.Snapshot, made.Keys)
		}
		return err
	})
}

func backupListCommand() *cobra.Command {
	var b backupSource
	var all bool
	cmd := &cobra.Command{
		Use:   "list LOCATION",
		Short: "List the clusters, snapshots and recoverable times in a location",
		Long: `List what a location holds. This checks signatures, but downloads no data and needs no
private key; quorate backup verify does the rest.` + locationHelp,
		Example: "  quorate backup list " + exampleLocation + " --s3-profile reader",
		Args:    cobra.ExactArgs(1),
	}
	b.flags(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "also list every keys archive, and the history from before the last two days")
	return withForm(cmd, func(f form, args []string) error {
		if err := b.parse(cmd); err != nil {
			return err
		}
		l, err := b.open(cmd, args[0])
		if err != nil {
			return err
		}
		listing, err := l.List(cmd.Context(), b.choice(), all)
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
		Long: `Rebuild the snapshot and the keys in a temporary directory, as a restore would, and decrypt
a Secret with them. Exits with 1 if that fails, or if a damaged or forged archive was found.` + locationHelp,
		Example: "  quorate backup verify " + exampleLocation + " -i backup.key \\\n    --kubeconfig ~/.kube/config",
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
			v, err := c.Verify(cmd.Context(), b.request(cmd), all, dir)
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
