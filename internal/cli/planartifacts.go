package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// sends reports whether a plan copies binaries or images to hosts.
func sends(p plan.Plan) bool {
	kinds := []string{"spares"}
	if !p.Want.Origins.Cloned(model.Kubelet) { // with hand-written units, these steps copy from other hosts
		kinds = append(kinds, "binaries", "images", "keep")
	}
	return slices.ContainsFunc(p.Stages, func(st plan.Stage) bool {
		return slices.ContainsFunc(st.Steps, func(s plan.Step) bool {
			return slices.Contains(kinds, s.About().Kind)
		})
	})
}

// equip fetches the artifacts that a plan copies to hosts. A plan that copies nothing proceeds without whatever the store lacks, so that
// a repair needs no download.
func (s *session) equip(cmd *cobra.Command, p plan.Plan) error {
	if !toFetch(engine.Target{File: s.file, Artifacts: s.arts, Plan: p}) {
		return nil
	}
	return s.fetch(cmd)
}

// equipStops is like equip for every version on the upgrade path, so that all is fetched before the first starts.
func (s *session) equipStops(cmd *cobra.Command, stops []engine.Target) (err error) {
	for i, stop := range stops {
		if err == nil && toFetch(stop) {
			stops[i].Artifacts, err = artifacts(cmd, s.target, stop.File)
		}
	}
	return err
}

func toFetch(stop engine.Target) bool {
	if sends(stop.Plan) {
		return true
	}
	list, err := missing(stop)
	return err == nil && len(list) == 0
}

// fetch fetches the file's artifacts, for all later observations and steps.
func (s *session) fetch(cmd *cobra.Command) error {
	arts, err := artifacts(cmd, s.target, s.file)
	if err != nil {
		return err
	}
	s.arts = arts
	s.engine.SetArtifacts(arts)
	return nil
}

// missing lists the artifacts of a target version that the store lacks.
func missing(stop engine.Target) ([]string, error) {
	store, err := artifact.OpenStore("")
	if err != nil {
		return nil, err
	}
	var all []string
	for _, arch := range stop.File.Spec.CPUArchs() {
		list, err := store.For(stop.File.Spec.Artifacts.Source).Missing(stop.Artifacts.Versions, arch, goal.Needed(stop.File, arch))
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Concat(list, store.MissingOfPlugin(arch, pluginImages(stop.File, stop.Artifacts, arch))) {
			all = append(all, strings.TrimSuffix(name+" for "+arch, " for "+spec.AMD64))
		}
	}
	return all, nil
}

// sayMissing prints what apply would have to build or download first.
func sayMissing(cmd *cobra.Command, stops []engine.Target) {
	var list []string
	for _, stop := range stops {
		if sends(stop.Plan) {
			more, _ := missing(stop)
			list = append(list, slices.DeleteFunc(more, func(m string) bool { return slices.Contains(list, m) })...)
		}
	}
	if len(list) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: apply will first download or build what this machine does not have: %s\n", strings.Join(list, ", "))
	}
}
