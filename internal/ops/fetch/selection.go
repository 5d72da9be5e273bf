package fetch

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/ops/scratch"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// Selection describes the artifacts to fetch ahead of time.
type Selection struct {
	Fetcher
	AnyCluster        bool // File is empty, and the artifacts of both flavours are selected
	Archs             []string
	From              release.Target // the running versions, to include each intermediate version of an upgrade
	TestImage         bool
	SkipMetricsServer bool        // with AnyCluster
	ThisMachine       bool        // also select the binaries that run on this machine, whatever its architecture
	Warn              func(error) // receives the failures to fetch binaries that only an emergency needs
}

// Fetch fetches the selection into the store, from the named kind of source.
func (s Selection) Fetch(ctx context.Context, store *artifact.Store, source string,
	v artifact.Versions) (files []artifact.File, err error) {
	src, err := s.Source(source, store)
	if err != nil {
		return nil, err
	}
	path, err := s.upgradePath(v)
	if err != nil {
		return nil, InputError{err}
	}
	for _, arch := range s.Archs {
		binaries, sets := s.needed(arch)
		for _, at := range path {
			names := lists.Map(sets, func(s artifact.Needed) string { return s.Set })
			report, done := s.Progress(at, artifact.Parts(binaries, names...))
			more, err := FromSource(ctx, src, at, arch, binaries, sets, report)
			if done(); err != nil {
				return nil, err
			}
			files = append(files, slices.DeleteFunc(more, func(f artifact.File) bool { return slices.Contains(files, f) })...)
		}
	}
	more, err := s.pluginFiles(ctx, v, s.Archs)
	if err != nil {
		return nil, err
	}
	return s.addRecoveryBinaries(ctx, src, append(files, more...))
}

// Checksums returns the upstream projects' checksums for the selection.
func (s Selection) Checksums(ctx context.Context, v artifact.Versions) (map[string]string, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	projects, err := artifact.NewUpstream(store, artifact.Trust{})
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	needed := map[string][]artifact.Needed{}
	for _, arch := range s.Archs {
		_, needed[arch] = s.needed(arch)
	}
	for _, r := range s.recoveryBinaries() {
		needed[r.arch] = append(needed[r.arch], artifact.Needed{Binaries: r.names})
	}
	for arch, sets := range needed {
		for _, of := range sets {
			sums, err := projects.Checksums(ctx, v, arch, of)
			if err != nil {
				return nil, err
			}
			maps.Copy(all, sums)
		}
	}
	sums, err := pluginChecksums(ctx, s.File, projects)
	if err != nil {
		return nil, err
	}
	maps.Copy(all, sums)
	return all, nil
}

// needed returns the binaries and image sets that the file's cluster needs or, without a file, those of every flavour.
func (s Selection) needed(arch string) (binaries []string, sets []artifact.Needed) {
	if !s.AnyCluster {
		sets = append(sets, goal.Needed(s.File, arch))
	} else {
		for _, flavour := range []string{"kubeadm", "systemd"} {
			sets = append(sets, artifact.Flavour(flavour, false))
			if !s.SkipMetricsServer {
				sets = append(sets, artifact.Flavour(flavour, true))
			}
		}
	}
	for _, n := range sets {
		binaries = lists.Add(binaries, n.Binaries...)
	}
	if s.TestImage {
		last := sets[len(sets)-1]
		if last.Set == "" {
			last = artifact.Flavour("systemd", false)
		}
		last.Images = append(slices.Clone(last.Images), "quorate-test")
		sets = append(sets, last)
	}
	return binaries, sets
}

// recoverySet lists the binaries of one architecture that some commands need in an emergency.
type recoverySet struct {
	arch, usedBy string
	names        []string
}

// recoveryBinaries returns the binaries for a restore onto new hosts and for the temporary API server.
func (s Selection) recoveryBinaries() (all []recoverySet) {
	if s.AnyCluster {
		return nil // the binaries of both flavours include them
	}
	const local = "undo, history and drill restore"
	for _, arch := range s.Archs {
		all = append(all, recoverySet{arch, local, scratch.Binaries})
		if names := goal.NeededToRestore(s.File, arch).Binaries; slices.Contains(names, "kubelet") {
			all = append(all, recoverySet{arch, "a restore onto new hosts", names})
		}
	}
	if s.ThisMachine && runtime.GOOS == "linux" && !slices.Contains(s.Archs, runtime.GOARCH) {
		all = append(all, recoverySet{runtime.GOARCH, local, scratch.Binaries})
	}
	return all
}

// addRecoveryBinaries fetches those binaries, and adds them to files. The cluster runs without them, so it only warns if they are
// unavailable.
func (s Selection) addRecoveryBinaries(ctx context.Context, src artifact.Source, files []artifact.File) ([]artifact.File, error) {
	for _, r := range s.recoveryBinaries() {
		v, err := goal.VersionsOf(s.File)
		if err != nil {
			return nil, err
		}
		report, done := s.Progress(v, artifact.Parts(r.names))
		more, err := src.Fetch(ctx, v, r.arch, r.names, report)
		switch done(); {
		case err == nil:
			files = lists.Add(files, more...)
		case ctx.Err() != nil || artifact.IsMismatch(err):
			return nil, err
		default:
			s.Warn(fmt.Errorf("%s will not work offline on %s: %w", r.usedBy, r.arch, err))
		}
	}
	return files, nil
}
