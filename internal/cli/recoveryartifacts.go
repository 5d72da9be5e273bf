package cli

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// recoveryBinaries returns, by architecture, the binaries for a restore onto new hosts and for the temporary API server of undo, history
// and drill restore. That server runs on this machine or, with a bundle, on one that is assumed to be like the nodes.
func (a *wanted) recoveryBinaries(file *spec.Cluster) map[string][]string {
	all := map[string][]string{}
	if a.target.file == "" {
		return all // the binaries of both flavours include them
	}
	for _, arch := range a.archs {
		if names := goal.NeededToRestore(file, arch).Binaries; slices.Contains(names, "kubelet") {
			all[arch] = lists.Set(slices.Concat(names, scratch.Programs))
		}
	}
	if runtime.GOOS == "linux" && all[runtime.GOARCH] == nil {
		all[runtime.GOARCH] = scratch.Programs
	}
	return all
}

// addRecoveryBinaries fetches those binaries, and adds them to files.
func (a *wanted) addRecoveryBinaries(cmd *cobra.Command, src artifact.Source, file *spec.Cluster,
	files []artifact.File) ([]artifact.File, error) {
	all := a.recoveryBinaries(file)
	for _, arch := range slices.Sorted(maps.Keys(all)) {
		v, err := goal.VersionsOf(file)
		if err != nil {
			return nil, err
		}
		view := artifactProgress(cmd.ErrOrStderr(), v, artifact.Parts(all[arch]))
		more, err := src.Fetch(cmd.Context(), v, arch, all[arch], view.on)
		if view.close(); err != nil {
			return nil, err
		}
		files = lists.Add(files, more...)
	}
	return files, nil
}

// announceFetch prints what the store lacks, before a command fetches it. An unreadable store is left to the fetch to report.
func announceFetch(cmd *cobra.Command, file *spec.Cluster, v artifact.Versions, arch string, needed artifact.Needed) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return
	}
	if list, _ := store.For(file.Spec.Artifacts.Source).Missing(v, arch, needed); len(list) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s first has to fetch %s for %s; `quorate artifacts build -f FILE` does that in advance\n",
			cmd.CommandPath(), strings.Join(list, ", "), arch)
	}
}

// announceFetch prints what the store lacks for the cluster's hosts.
func (s *session) announceFetch(cmd *cobra.Command) {
	for _, arch := range s.file.Spec.CPUArchs() {
		announceFetch(cmd, s.file, s.arts.Versions, arch, s.target.needed(s.file, arch))
	}
}

// needed returns what the command may copy to the hosts of an architecture.
func (t *target) needed(file *spec.Cluster, arch string) artifact.Needed {
	if t.restores {
		return goal.NeededToRestore(file, arch)
	}
	return goal.Needed(file, arch)
}
