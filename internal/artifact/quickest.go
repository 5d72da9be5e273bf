package artifact

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/util/lists"
)

// Choice is a version of Kubernetes, and why it was chosen.
type Choice struct {
	Version, Why string
	// Others overrides the default versions of components.
	Others map[string]string
	// Source is the value for artifacts.source that provides them; "": auto.
	Source string
}

// Quickest returns the Kubernetes version that this machine can get fastest, for test clusters. It prefers one in the store, then the
// newest upstream download, then a build from conda-forge (which it adds to the store), and finally the default version from Go modules.
func Quickest(ctx context.Context, store *Store, trust Trust, progress func(Event)) (Choice, error) {
	u, err := NewUpstream(store, trust)
	if err != nil {
		return Choice{}, err
	}
	return quickest(ctx, store, u, progress)
}

func quickest(ctx context.Context, store *Store, u *Upstream, progress func(Event)) (Choice, error) {
	have, err := store.NewestKubernetes()
	if err != nil || have != "" {
		return Choice{Version: have, Why: "this machine already has its binaries"}, err
	}
	if u.reachable(ctx) == nil {
		if newest, err := u.newest(ctx, semver.MajorMinor(DefaultKubernetes)); err == nil {
			return Choice{Version: newest, Why: "it is the newest upstream release"}, nil
		}
	}
	conda := findConda(store)
	if ctx.Err() == nil && conda.has("kubernetes", runtime.GOARCH) {
		minors := creatableMinors()
		which := fmt.Sprintf(">=%s,<%s.999", minors[0][1:], minors[len(minors)-1][1:])
		if version, _, err := conda.fetch(ctx, "kubernetes", which, runtime.GOARCH, progress); err == nil {
			return Choice{Version: "v" + version, Why: "conda-forge has it prebuilt, and the upstream downloads do not respond"}, nil
		}
	}
	return Choice{Version: DefaultKubernetes, Why: "it is built from its Go modules because neither the upstream downloads nor conda-forge " +
		"are available"}, ctx.Err()
}

// creatableMinors are the minor versions in which quorate can create a cluster.
func creatableMinors() []string {
	var minors []string
	for _, m := range release.Known() {
		if release.Minor(m) >= release.OldestCreatable {
			minors = append(minors, "v"+m)
		}
	}
	return minors
}

// NewestKubernetes returns the newest version in which a cluster can be created and of which
// the store has all Kubernetes binaries, or "" if there is none.
func (s *Store) NewestKubernetes() (string, error) {
	minors := creatableMinors()
	listed, err := s.List()
	if err != nil {
		return "", err
	}
	best, need := "", lists.Where(SystemdNames(), func(p string) bool { return componentOf(p) == "kubernetes" })
	for _, l := range listed {
		version := "v" + strings.TrimPrefix(l.Version, "v")
		if l.Component != "kubernetes" || !slices.Contains(minors, semver.MajorMinor(version)) || semver.Compare(version, best) <= 0 {
			continue
		}
		if all, err := s.programs("kubernetes", version[1:], runtime.GOARCH, need); err != nil {
			return "", err
		} else if all != nil {
			best = version
		}
	}
	return best, nil
}

// newest queries upstream for the newest patch of a minor version.
func (u *Upstream) newest(ctx context.Context, minor string) (string, error) {
	text, err := u.small(ctx, u.bases["dl.k8s.io"]+"/release/stable-"+minor[1:]+".txt")
	if err != nil {
		return "", err
	}
	version := strings.TrimSpace(string(text))
	if !kubernetesForm.MatchString(version) || semver.MajorMinor(version) != minor {
		return "", fmt.Errorf("the newest version of %s is reported as %q", minor, version)
	}
	return version, nil
}
