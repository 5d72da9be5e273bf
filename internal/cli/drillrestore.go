package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
)

func drillRestoreCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "restore [FILE | HOST:PATH | LOCATION]", Args: cobra.MaximumNArgs(1),
		Short: "Rehearse a restore on this machine and report what would be lost",
		Long: `Restore the newest snapshot on the hosts, or the one you name, into a temporary etcd and API
server on this machine. Read all objects back, including Secrets, and compare them with the
cluster's. The cluster is only read. A file with its keys needs no cluster and no cluster file.
With --identity, the argument is a backup location, as for quorate backup restore. Exits with 1
if the snapshot is not usable.`,
		Example: `  quorate drill restore -f prod.yaml
  quorate drill restore nightly.db.gz
  quorate drill restore ` + exampleLocation + ` -i backup.key`}
	var b backupSource
	b.flags(cmd)
	return withTarget(cmd, func(t *target, f form, args []string) error {
		if runtime.GOOS != "linux" {
			return fmt.Errorf("%w: the API server only runs on Linux; run this on a Linux machine", errRefused)
		}
		source := strings.Join(args, "")
		if repeatedFlags(cmd) == "" && !strings.Contains(source, "://") {
			return t.drillRestore(cmd, f, source, func(*session) (string, error) { return source, nil })
		} else if source == "" {
			return usageError{errors.New("the flags for backups need a location: quorate drill restore LOCATION -i KEY")}
		}
		return b.inPrivate(cmd, func(dir string) error {
			return t.drillRestore(cmd, f, dir, func(s *session) (string, error) { return b.snapshot(cmd, s, source, dir) })
		})
	})
}

// drillRestore rehearses with the file that snapshot returns. That gets no session if the source needs no cluster, and there is none.
func (t *target) drillRestore(cmd *cobra.Command, f form, source string, snapshot func(*session) (string, error)) error {
	_, missing := os.Stat(t.file)
	if source != "" && !onHost.MatchString(source) && !cmd.Flags().Changed("file") && errors.Is(missing, fs.ErrNotExist) {
		file, err := snapshot(nil)
		if err != nil {
			return err
		}
		return t.rehearse(cmd, f, rehearse.Job{File: file}, &spec.Cluster{})
	}
	return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error {
		file, err := snapshot(s)
		if err != nil {
			return err
		}
		return t.rehearse(cmd, f, rehearse.Job{File: file, Cluster: g, Living: s.engine.AnyAPI(cmd.Context(), g.Seen)}, s.file)
	})
}

// snapshot fetches a backup for a rehearsal, and returns its path.
func (b *backupSource) snapshot(cmd *cobra.Command, s *session, location, dir string) (string, error) {
	if s != nil {
		if err := b.trustCluster(cmd, s); err != nil {
			return "", err
		}
	}
	got, err := b.fetch(cmd, location, dir, false)
	if err != nil {
		return "", err
	}
	fmt.Fprint(cmd.ErrOrStderr(), got.Text())
	return got.Snapshot, nil
}

// rehearse runs a job with binaries from the sources in file. A cluster file from a backup never decides where they come from.
func (t *target) rehearse(cmd *cobra.Command, f form, job rehearse.Job, file *spec.Cluster) error {
	job.Binaries = func(v artifact.Versions) ([]artifact.File, error) {
		return t.programsHere(cmd, file, v, scratch.Programs)
	}
	r, err := job.Run(cmd.Context())
	if err != nil {
		return err
	}
	return f.verdict(cmd, r.Text(), "rehearsal", r, len(r.Problems) == 0)
}

// programsHere gets some of a cluster's programs for this machine.
func (t *target) programsHere(cmd *cobra.Command, file *spec.Cluster, v artifact.Versions, names []string) ([]artifact.File, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	src, err := t.sourceOf(file, file.Spec.Artifacts.Source, store)
	if err != nil {
		return nil, err
	}
	view := artifactProgress(cmd.ErrOrStderr(), v, artifact.Parts(names))
	defer view.close()
	return src.Fetch(cmd.Context(), v, runtime.GOARCH, names, view.on)
}
