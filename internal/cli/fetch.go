package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/artifact"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/ops/fetch"
	"quorate.dev/quorate/internal/reconcile/engine"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/plan"
)

// fetcher returns a Fetcher that shows its progress on stderr.
func (t *target) fetcher(cmd *cobra.Command, file *spec.Cluster) fetch.Fetcher {
	f := fetch.Fetcher{File: file, ForRestore: t.restores}
	if t.file != "-" && t.file != "" {
		f.Dir = filepath.Dir(t.file)
	}
	f.Progress = func(v artifact.Versions, parts int) (func(artifact.Event), func()) {
		view := artifactProgress(cmd.ErrOrStderr(), v, parts)
		return view.on, view.close
	}
	return f
}

// artifactLoader is a function that provides as much of a session's artifacts as its command needs.
type artifactLoader func(*cobra.Command, *target, *spec.Cluster) (goal.Artifacts, error)

// noArtifacts provides only the versions and secrets, for commands that observe but do not plan.
func noArtifacts(_ *cobra.Command, _ *target, file *spec.Cluster) (goal.Artifacts, error) {
	return fetch.Minimal(file)
}

// proxyModes is like noArtifacts, and adds the modes that the kube-proxy image supports.
func proxyModes(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	a, err := fetch.Minimal(file)
	return t.fetcher(cmd, file).WithProxyModes(cmd.Context(), a), err
}

// artifactNames provides only the names and versions of the artifacts, which is all that a plan needs.
func artifactNames(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	return t.fetcher(cmd, file).Names(cmd.Context(), func(_ string, err error) error { return err }, noteUnbuilt(cmd))
}

// artifactNamesForStatus is like artifactNames, but only prints a note if something such as quorate-lb is unavailable for comparison.
func artifactNamesForStatus(cmd *cobra.Command, t *target, file *spec.Cluster) (goal.Artifacts, error) {
	return t.fetcher(cmd, file).Names(cmd.Context(), func(name string, err error) error {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: a change shown below for %s may not be a real one: %v\n", name, err)
		return nil
	}, noteUnbuilt(cmd))
}

// noteUnbuilt returns a function that reports that apply would first build one of quorate's own binaries, and what the plan assumes.
func noteUnbuilt(cmd *cobra.Command) func(artifact.File, string) {
	return func(f artifact.File, tree string) {
		assumption := "this plan assumes the most recent build"
		if f.SHA256 == "" {
			assumption = "this plan assumes that it is new"
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s was not found next to quorate; apply first builds it from %s; %s\n", f.Name, tree, assumption)
	}
}

// fetchForPlan fetches the artifacts that a plan copies to hosts.
func (s *session) fetchForPlan(cmd *cobra.Command, p plan.Plan) error {
	return s.use(s.target.fetcher(cmd, s.file).ForPlan(cmd.Context(), s.arts, p))
}

// fetchForTargets is like fetchForPlan for every version on the upgrade path, so that all is fetched before the first starts.
func (s *session) fetchForTargets(cmd *cobra.Command, targets []engine.Target) (err error) {
	for i, target := range targets {
		if err == nil {
			targets[i].Artifacts, err = s.target.fetcher(cmd, target.File).ForPlan(cmd.Context(), target.Artifacts, target.Plan)
		}
	}
	return err
}

// fetchForRecovery fetches what the recovery of an adopted cluster needs before it can be planned.
func (s *session) fetchForRecovery(cmd *cobra.Command, newHosts bool) error {
	f := s.target.fetcher(cmd, s.file)
	if !newHosts {
		return s.use(f.EtcdTools(cmd.Context(), s.arts))
	}
	s.announceFetch(cmd)
	return s.use(f.All(cmd.Context()))
}

// use provides fetched artifacts to all later observations and steps.
func (s *session) use(arts goal.Artifacts, err error) error {
	if err != nil {
		return err
	}
	s.arts = arts
	s.engine.SetArtifacts(arts)
	return nil
}

// sayMissing prints what apply would have to build or download first.
func sayMissing(cmd *cobra.Command, targets []engine.Target) {
	var list []string
	for _, target := range targets {
		if fetch.Uploads(target.Plan) {
			more, _ := fetch.Missing(target)
			list = append(list, slices.DeleteFunc(more, func(m string) bool { return slices.Contains(list, m) })...)
		}
	}
	if len(list) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: apply will first download or build what this machine does not have: %s\n", strings.Join(list, ", "))
	}
}

// announceFetch prints what the store lacks, before a command fetches it. An unreadable store is left to the fetch to report.
func announceFetch(cmd *cobra.Command, missing []string) {
	if len(missing) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: %s first has to fetch %s; `quorate artifacts build -f FILE` does that in advance\n",
			cmd.CommandPath(), strings.Join(missing, ", "))
	}
}

// announceFetch prints what the store lacks for the cluster's hosts.
func (s *session) announceFetch(cmd *cobra.Command) {
	missing, _ := s.target.fetcher(cmd, s.file).Missing(s.arts)
	announceFetch(cmd, missing)
}
