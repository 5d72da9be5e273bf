package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/backup/snapfile"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/ops/undo"
)

func historyCommand() *cobra.Command {
	var past pastFlags
	var last int
	cmd := &cobra.Command{
		Use: "history KIND/NAME", Short: "Show when an object changed, and how", Args: cobra.RangeArgs(1, 2),
		Long: `List when an object was created, changed and deleted, with the fields that changed and the
field manager that changed them. The object need not exist any more. The values of Secrets are
never shown. Without recorded history (spec.keep.history), etcd knows only the last 5 to 10
minutes. The cluster is only read.` + scratchHelp,
		Example: "  quorate history deployment/web -n shop\n  quorate history namespace shop",
	}
	past.flags(cmd)
	cmd.Flags().IntVar(&last, "last", 50, "how many changes to show")
	return withTarget(cmd, func(t *target, f form, args []string) error {
		if last < 1 {
			return usageError{errors.New("--last must be at least 1")}
		}
		return past.with(cmd, t, args, func(_ *session, job *undo.Job) error {
			h, err := job.History(cmd.Context(), last)
			if err != nil {
				return err
			}
			return f.print(cmd, h.Text(), "objectHistory", h)
		})
	})
}

// pastFlags holds the flags of undo and history that select an object, and the source of its past versions.
type pastFlags struct {
	namespace, snapshot, from string
	backups                   backupSource
}

func (p *pastFlags) flags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&p.namespace, "namespace", "n", "", `the object's namespace (default "default")`)
	cmd.Flags().StringVar(&p.snapshot, "snapshot", "", "read this snapshot: FILE on this machine, or HOST:PATH")
	cmd.Flags().StringVar(&p.from, "from", "", "read the backups in this location: an S3 URL or a directory")
	p.backups.flags(cmd)
}

// with prepares a job for the object that the arguments name.
func (p *pastFlags) with(cmd *cobra.Command, t *target, args []string, do func(*session, *undo.Job) error) error {
	kind, name, err := undo.SplitArgs(args)
	if err != nil {
		return usageError{err}
	}
	if err := p.parse(cmd); err != nil {
		return err
	}
	return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) (err error) {
		ctx, job := cmd.Context(), &undo.Job{}
		if job.Live, err = s.engine.API(ctx, g.Seen); err != nil {
			return err
		}
		storage, err := undo.StorageOf(ctx, g)
		if err != nil {
			return err
		}
		if job.Kinds, err = undo.Discover(ctx, job.Live, storage.Flags["etcd-prefix"]); err != nil {
			return err
		}
		if job.Target, err = job.Kinds.Resolve(kind, name, p.namespace); err != nil {
			return usageError{err}
		}
		server, err := scratch.New()
		if err != nil {
			return err
		}
		defer server.Close()
		job.Sources = &undo.Sources{TempDir: server.Dir,
			Say: func(format string, args ...any) { fmt.Fprintf(cmd.ErrOrStderr(), format+"\n", args...) }}
		defer job.Sources.Close()
		if p.snapshot != "" {
			var file *snapfile.File
			if file, err = s.openSnapshot(ctx, p.snapshot); err != nil {
				return err
			}
			defer file.Close()
			err = job.Sources.InFile(file, g, &storage)
		} else {
			err = p.choose(cmd, s, g, job.Sources)
		}
		if err != nil {
			return err
		}
		job.Scratch = storage.Scratch(server, func() ([]artifact.File, error) {
			return t.localBinaries(cmd, s.file, g.Seen.Goal.Artifacts.Versions, scratch.Binaries)
		})
		return do(s, job)
	})
}

func (p *pastFlags) parse(cmd *cobra.Command) error {
	switch {
	case p.snapshot != "" && p.from != "":
		return usageError{errors.New("--snapshot and --from cannot be combined")}
	case p.from == "" && p.backups.identity != "":
		return usageError{errors.New("--identity needs --from, with the location of the backups")}
	case runtime.GOOS != "linux":
		return errNeedsLinux
	case p.from != "":
		return p.backups.parse(cmd)
	}
	return nil
}

// openSnapshot reads FILE or HOST:PATH.
func (s *session) openSnapshot(ctx context.Context, name string) (*snapfile.File, error) {
	at := onHost.FindStringSubmatch(name)
	if at == nil {
		return snapfile.Open(ctx, name)
	}
	if _, err := resetHosts(s.file, at[1:2]); err != nil {
		return nil, err
	}
	return snapfile.Fetch(ctx, s.hosts[model.HostID(at[1])], at[2])
}

// choose sets the sources: a backup location if one was given, or else the snapshots and history in the cluster.
func (p *pastFlags) choose(cmd *cobra.Command, s *session, g *etcdadmin.Guard, sources *undo.Sources) error {
	if p.from == "" {
		about := aboutCluster(s.file)
		about.ID = s.engine.ClusterID()
		dir, err := about.dir()
		sources.OnHosts(g, filepath.Join(dir, "undo"))
		return err
	}
	if err := p.backups.trustCluster(cmd, s); err != nil {
		return err
	}
	backups, err := p.backups.cluster(cmd, p.from)
	if err != nil {
		return err
	}
	catalog, err := backups.Catalog(cmd.Context())
	sources.InLocation(p.from, catalog)
	return err
}

var errNeedsLinux = fmt.Errorf("%w: this command starts a temporary API server, which needs Linux; run it on any Linux machine that can "+
	"reach the hosts", errRefused)
