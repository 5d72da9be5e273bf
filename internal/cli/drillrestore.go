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
	cmd := &cobra.Command{Use: "restore [FILE | HOST:PATH]", Args: cobra.MaximumNArgs(1),
		Short: "Rehearse a restore on this machine and report what would be lost",
		Long: `Restore the newest snapshot on the hosts, or the one you name, into a temporary etcd and API
server on this machine. Read all objects back, including Secrets, and compare them with the
cluster's. The cluster is only read. A file with its keys needs no cluster and no cluster file.
Exits with 1 if the snapshot is not usable.`,
		Example: `  quorate drill restore -f prod.yaml
  quorate drill restore nightly.db.gz`}
	return withTarget(cmd, func(t *target, f form, args []string) error {
		if runtime.GOOS != "linux" {
			return fmt.Errorf("%w: the API server only runs on Linux; run this on a Linux machine", errRefused)
		}
		job := rehearse.Job{File: strings.Join(args, "")}
		_, missing := os.Stat(t.file)
		if job.File != "" && !onHost.MatchString(job.File) && !cmd.Flags().Changed("file") && errors.Is(missing, fs.ErrNotExist) {
			return t.rehearse(cmd, f, job, &spec.Cluster{})
		}
		return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error {
			job.Cluster, job.Living = g, s.engine.AnyAPI(cmd.Context(), g.Seen)
			return t.rehearse(cmd, f, job, s.file)
		})
	})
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
