package cli

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/client/etcd"
	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/pki"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/plain"
)

func snapshotCommand() *cobra.Command {
	return group(&cobra.Command{Use: "snapshot", Example: "  quorate etcd snapshot save -f prod.yaml",
		Short: "Save, list and verify etcd snapshots",
	}, snapshotSaveCommand(), snapshotListCommand(), snapshotVerifyCommand())
}

func snapshotSaveCommand() *cobra.Command {
	var from, to string
	var keys bool
	cmd := &cobra.Command{
		Use:   "save",
		Short: "Save a snapshot on a host, or with --to on this machine",
		Long: `Take a snapshot of the leader's data, or of the member you specify. By default it is saved
on that host under ` + layout.Quorate().Snapshots + `, where the ten newest are kept. With --to it
is streamed to a new file on this machine. Either way, its checksum and database are verified
before the command succeeds.

A snapshot alone cannot rebuild a cluster. With --with-keys, the cluster's keys are saved next
to it (mode 0600, as SNAPSHOT` + etcd.KeysSuffix + `), together with the cluster file and the control
plane's configuration files; otherwise quorate tells you where the keys are.

Protect both files. The snapshot holds every Secret, in plain text unless the cluster encrypts
them at rest, which kubeadm does not do by default. The keys give full access to the cluster.`,
		Example: `  quorate etcd snapshot save
  quorate etcd snapshot save --to prod-before-upgrade.db --with-keys`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&from, "host", "", "the host whose member to use (default: the leader)")
	cmd.Flags().StringVar(&to, "to", "", "a new file on this machine")
	cmd.Flags().BoolVar(&keys, "with-keys", false, "also save the cluster's keys, which are needed to use it")
	return withTarget(cmd, func(t *target, f form, _ []string) error {
		if cmd.Flags().Changed("to") && (to == "" || strings.HasSuffix(to, "/")) {
			return usageError{fmt.Errorf("--to %q: expected a file name", to)}
		}
		s, err := t.openFor(cmd, from)
		if err != nil {
			return err
		}
		defer s.close()
		var at model.HostID
		var snap etcd.Snapshot
		var holders []model.HostID
		err = s.maintain(cmd, f, "etcd snapshot save", "snapshot", to == "", func(ctx context.Context, g *etcdadmin.Guard) (any, error) {
			if at, err = g.Source(model.HostID(from)); err != nil {
				return nil, err
			}
			if holders = g.KeyHosts(); to != "" {
				snap, err = g.SaveHere(ctx, at, to, keys)
			} else {
				snap, err = g.SaveThere(ctx, at, keys)
			}
			if err == nil && !keys { // the archive of keys lists what it lacks
				g.ReportV2(ctx, at)
			}
			return snap, err
		})
		if err != nil || f.json() {
			return err
		}
		place := snap.Path
		if to == "" {
			place = string(at) + ":" + place
		}
		fmt.Fprintln(cmd.OutOrStdout(), place)
		if !keys {
			keysAt := goal.LayoutOf(s.file).PKI
			fmt.Fprintf(cmd.ErrOrStderr(), "note: a snapshot can only be used with the cluster's keys, which are under %s on %s: %s. "+
				"--with-keys saves them next to it\n",
				keysAt.Dir, model.Join(holders, ", "), strings.ReplaceAll(strings.Join(pki.SharedPaths(keysAt), " "), keysAt.Dir+"/", ""))
		}
		return nil
	})
}

func snapshotListCommand() *cobra.Command {
	var quick bool
	cmd := &cobra.Command{
		Use: "list", Example: "  quorate etcd snapshot list -f prod.yaml",
		Short: "List the snapshots on the hosts and check them",
		Long: `Read every snapshot under ` + layout.Quorate().Snapshots + ` on every current or former etcd
member. Exits with 1 if a snapshot is broken or a host is unreachable.`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().BoolVar(&quick, "quick", false, "list names and sizes only, without reading the snapshots")
	return withGuard(cmd, func(_ *session, g *etcdadmin.Guard, f form) error {
		all := g.Snapshots(cmd.Context(), !quick)
		text, healthy := snapshotTable(all)
		return f.findings(cmd, text, "snapshots", map[string]any{"hosts": all}, healthy)
	})
}

func snapshotTable(all []etcdadmin.Listed) (text string, healthy bool) {
	var b plain.Table
	b.Row("HOST\tSNAPSHOT\tSIZE\tTAKEN\tREVISION\tENTRIES\tWITH KEYS\tCHECK")
	var down []string
	healthy = true
	for _, l := range all {
		if l.Err != "" {
			healthy = false
			down = append(down, fmt.Sprintf("UNKNOWN: %s could not be queried: %s\n", l.Host, l.Err))
		} else if len(l.Snapshots) == 0 {
			fmt.Fprintf(&b, "%s\tnone%s\n", l.Host, strings.Repeat("\t-", 6))
		}
		for _, s := range l.Snapshots {
			row := []string{string(l.Host), s.Path, mib(s.Size), s.Time.Local().Format("2006-01-02 15:04:05"), "-", "-", "no", "not read"}
			if s.WithKeys {
				row[6] = "yes"
			}
			switch {
			case s.Problem != "":
				healthy, row[7] = false, "BROKEN: "+s.Problem
			case s.Checked:
				row[4], row[5], row[7] = fmt.Sprint(s.Revision), fmt.Sprint(s.Keys), "ok"
			}
			fmt.Fprintln(&b, strings.Join(row, "\t"))
		}
	}
	return b.String() + strings.Join(down, ""), healthy
}

func mib(n int64) string { return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20)) }

// onHost matches HOST:/PATH.
var onHost = regexp.MustCompile(`^([A-Za-z0-9][A-Za-z0-9.-]*):(/.*)$`)

func snapshotVerifyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify HOST:PATH | FILE",
		Short: "Check that a snapshot is complete",
		Long: `Verify the checksum that etcd appends to a snapshot, and its database. A file on this machine
needs no cluster. The snapshot may be compressed (gzip, zstd, bzip2, xz), in a tar or zip
archive, a copy of member/snap/db, or an etcd data directory.

Exits with 1 if the snapshot is broken, and then names the newest intact one if it finds any.`,
		Example: `  quorate etcd snapshot verify \
    cp1:` + layout.Quorate().Snapshots + `/20261121T060000Z.db
  quorate etcd snapshot verify ./prod.db.gz`,
		Args: cobra.ExactArgs(1),
	}
	return withTarget(cmd, func(t *target, f form, args []string) error {
		if at := onHost.FindStringSubmatch(args[0]); at != nil {
			return t.verifyOn(cmd, f, at[1], at[2])
		}
		snap, err := snapfile.Open(cmd.Context(), filepath.Clean(args[0]))
		if err != nil {
			return err
		}
		return f.verified(cmd, args[0], snap, func() *snapfile.File { return snapfile.Beside(cmd.Context(), snap.Path) })
	})
}

// verified prints the verdict on a snapshot, and closes it. other finds a replacement.
func (f form) verified(cmd *cobra.Command, given string, snap *snapfile.File, other func() *snapfile.File) error {
	snap.Close()
	text := fmt.Sprintf("%s is complete: %s", given, snap.Snapshot)
	if snap.Copied {
		text = fmt.Sprintf("%s can be restored: %s", given, snap.Snapshot)
	}
	if snap.Packed != "" {
		text += fmt.Sprintf(" (%s)", strings.TrimSuffix(snap.Packed+": "+snap.Entry, ": "))
	}
	if snap.Copied {
		text += "\nnote: " + snapfile.CopyWarning
	}
	if snap.Problem != "" && !f.json() {
		text = fmt.Sprintf("%s is BROKEN: %s%s", given, snap.Problem, other().Offer())
	}
	return f.verdict(cmd, text+"\n", "snapshot", snap.Snapshot, snap.Problem == "")
}

func (t *target) verifyOn(cmd *cobra.Command, f form, name, file string) error {
	if path.Clean(file) != strings.TrimSuffix(file, "/") || strings.ContainsAny(file, "\n\r") {
		return usageError{fmt.Errorf("%q is not a clean path", file)}
	}
	s, err := t.openFor(cmd, name)
	if err != nil {
		return err
	}
	defer s.close()
	snap, err := snapfile.Check(cmd.Context(), s.hosts[model.HostID(name)], goal.LayoutOf(s.file), file)
	if errors.Is(err, host.ErrUnreachable) {
		return fmt.Errorf("%s: %w", name, err)
	} else if err != nil {
		return err
	}
	return f.verified(cmd, snap.Name(), snap, func() *snapfile.File {
		g, err := s.guard(cmd.Context())
		if err != nil {
			return nil // it is only a suggestion
		}
		defer g.Close()
		return g.Replacement(cmd.Context(), snap)
	})
}
