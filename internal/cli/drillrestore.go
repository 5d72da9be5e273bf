package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/etcdadmin"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/util/lists"
)

func drillRestoreCommand() *cobra.Command {
	var b backupSource
	var from string
	cmd := &cobra.Command{Use: "restore [FILE | HOST:PATH]", Args: cobra.MaximumNArgs(1),
		Short: "Rehearse a restore on this machine and report what would be lost",
		Long: `Restore the newest snapshot on the hosts, the one you name, or an off-site backup into a
temporary etcd and API server on this machine. Read all objects back, including Secrets, and
compare them with the cluster's. The cluster is only read.

A backup, or a file with its keys, needs no cluster and no cluster file. With --from, the
cluster is used only if you pass --file. Exits with 1 if the snapshot is not usable.` + scratchHelp,
		Example: `  quorate drill restore -f prod.yaml
  quorate drill restore nightly.db.gz
  quorate drill restore --from ` + exampleLocation + ` \
    -i backup.key --at 14:05`}
	b.flags(cmd)
	var backupFlags []*pflag.Flag
	cmd.Flags().VisitAll(func(flag *pflag.Flag) { backupFlags = append(backupFlags, flag) })
	cmd.Flags().StringVar(&from, "from", "", "the location of a backup, as for quorate backup restore")
	return withTarget(cmd, func(t *target, f form, args []string) error {
		job := rehearse.Job{File: strings.Join(args, "")}
		switch stray, given := lists.Find(backupFlags, func(flag *pflag.Flag) bool { return flag.Changed }); {
		case from == "" && cmd.Flags().Changed("from"):
			return usageError{errors.New("--from: expected a URL or a directory")}
		case from == "" && given:
			return usageError{fmt.Errorf("--%s requires --from", stray.Name)}
		case from != "" && job.File != "":
			return usageError{errors.New("give either a snapshot or --from")}
		case runtime.GOOS != "linux":
			return fmt.Errorf("%w: the API server only runs on Linux; run this on a Linux machine", errRefused)
		case from != "":
			return b.inPrivate(cmd, func(dir string) error { return t.rehearseBackup(cmd, f, &b, from, dir) })
		}
		_, missing := os.Stat(t.file)
		if job.File != "" && !onHost.MatchString(job.File) && !cmd.Flags().Changed("file") && errors.Is(missing, fs.ErrNotExist) {
			return t.rehearse(cmd, f, job, nil)
		}
		return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error {
			job.Cluster = g
			return t.rehearse(cmd, f, job, s)
		})
	})
}

// rehearseBackup rehearses with a backup, which it rebuilds in dir.
func (t *target) rehearseBackup(cmd *cobra.Command, f form, b *backupSource, location, dir string) error {
	run := func(s *session, g *etcdadmin.Guard) error {
		got, err := b.fetch(cmd, location, dir, false)
		if err != nil {
			return err
		}
		return t.rehearse(cmd, f, rehearse.Job{Cluster: g, File: got.Snapshot, Time: got.Time, Name: location,
			Notes: append([]string{"this is " + got.String()}, got.Warnings...)}, s)
	}
	if !cmd.Flags().Changed("file") {
		return run(nil, nil)
	}
	return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error {
		if err := b.trustCluster(cmd, s); err != nil {
			return err
		}
		return run(s, g)
	})
}

// rehearse runs a job. s is nil without a cluster file. The cluster file in a backup is never trusted to choose where binaries come from.
func (t *target) rehearse(cmd *cobra.Command, f form, job rehearse.Job, s *session) error {
	file := &spec.Cluster{}
	if s != nil {
		file, job.Living = s.file, s.engine.AnyAPI(cmd.Context(), job.Cluster.Seen)
	}
	job.Binaries = func(v artifact.Versions) ([]artifact.File, error) {
		return t.localBinaries(cmd, file, v, scratch.Binaries)
	}
	r, err := job.Run(cmd.Context())
	if err != nil {
		return err
	}
	return f.verdict(cmd, r.Text(), "rehearsal", r, len(r.Problems) == 0)
}

// localBinaries fetches the named binaries for this machine's architecture.
func (t *target) localBinaries(cmd *cobra.Command, file *spec.Cluster, v artifact.Versions, names []string) ([]artifact.File, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	src, err := t.fetcher(cmd, file).Source(file.Spec.Artifacts.Source, store)
	if err != nil {
		return nil, err
	}
	missing, _ := store.For(file.Spec.Artifacts.Source).Missing(v, runtime.GOARCH, artifact.Needed{Binaries: names})
	announceFetch(cmd, missing)
	view := artifactProgress(cmd.ErrOrStderr(), v, artifact.Parts(names))
	defer view.close()
	return src.Fetch(cmd.Context(), v, runtime.GOARCH, names, view.on)
}
