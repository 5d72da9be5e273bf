package fetch

import (
	"context"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// Uploads reports whether a plan copies binaries or images to hosts, other than the maintenance timer's binary.
func Uploads(p plan.Plan) bool {
	kinds := []string{"spares"}
	if !p.Want.Origins.Cloned(model.Kubelet) { // with hand-written units, these steps copy from other hosts
		kinds = append(kinds, "binaries", "images")
	}
	return hasStep(p, kinds...)
}

func hasStep(p plan.Plan, kinds ...string) bool {
	return slices.ContainsFunc(p.Stages, func(st plan.Stage) bool {
		return slices.ContainsFunc(st.Steps, func(s plan.Step) bool {
			return slices.Contains(kinds, s.About().Kind)
		})
	})
}

// ForPlan adds to the result of Names what a plan needs. A plan that copies nothing proceeds without whatever the store lacks, so that a
// repair needs no download.
func (f Fetcher) ForPlan(ctx context.Context, a goal.Artifacts, p plan.Plan) (goal.Artifacts, error) {
	switch {
	case Uploads(p) || f.stored(a):
		return f.All(ctx)
	case hasStep(p, "keep"):
		return f.timer(ctx, a)
	}
	return a, nil
}

// stored reports whether All would find everything in the store.
func (f Fetcher) stored(a goal.Artifacts) bool {
	list, err := f.Missing(a)
	return err == nil && len(list) == 0
}

// Missing lists the artifacts of a target version that the store lacks.
func Missing(target engine.Target) ([]string, error) {
	return Fetcher{File: target.File}.Missing(target.Artifacts)
}

// Missing lists the artifacts that the store lacks for the cluster's hosts.
func (f Fetcher) Missing(a goal.Artifacts) ([]string, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	var all []string
	for _, arch := range f.File.Spec.CPUArchs() {
		list, err := store.For(f.File.Spec.Artifacts.Source).Missing(a.Versions, arch, f.Needed(arch))
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Concat(list, store.MissingOfPlugin(arch, pluginImages(f.File, a, arch))) {
			all = append(all, strings.TrimSuffix(name+" for "+arch, " for "+spec.AMD64))
		}
	}
	return all, nil
}
