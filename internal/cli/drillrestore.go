package cli

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/drill/rehearse"
	"quorate.dev/quorate/internal/ops/etcdadmin"
)

func drillRestoreCommand() *cobra.Command {
	var t target
	var f form
	cmd := &cobra.Command{Use: "restore [FILE]", Example: "  quorate drill restore -f prod.yaml\n  quorate drill restore from-s3.db",
		Short: "Rehearse a restore on this machine and report what would be lost", Args: cobra.MaximumNArgs(1),
		Long: `Restore the newest snapshot on the hosts, or a file, into a temporary etcd and API server on
this machine. Read all objects back, including Secrets, and compare them with the cluster's.
The cluster is only read. Exits with 1 if the snapshot is not usable.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if runtime.GOOS != "linux" {
				return fmt.Errorf("%w: the API server only runs on Linux; run this on any Linux machine that can reach the hosts", errRefused)
			}
			return t.guarded(cmd, func(s *session, g *etcdadmin.Guard) error {
				job := rehearse.Job{Guard: g, File: strings.Join(args, ""), Living: s.engine.AnyAPI(cmd.Context(), g.Seen),
					Binaries: func(names ...string) ([]artifact.File, error) {
						return t.programsHere(cmd, s.file, g.Seen.Goal.Artifacts.Versions, names)
					}}
				r, err := job.Run(cmd.Context())
				if err != nil {
					return err
				}
				return f.verdict(cmd, r.Text(), "rehearsal", r, len(r.Problems) == 0)
			})
		}}
	t.flags(cmd)
	f.flags(cmd, "")
	return cmd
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
