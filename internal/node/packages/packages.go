// Package packages makes the deb or rpm packages kubelet, kubeadm and kubectl follow their binaries, which an upgrade replaces in place.
//
// An upgrade does not depend on a package repository, so the packages follow afterwards. Only the host's package manager and its own
// repositories are used, and nothing remains that would have to be undone when quorate no longer manages the host.
package packages

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/util/limits"
)

var (
	//go:embed survey.sh
	surveyText string
	//go:embed update.sh
	updateText string
)

// State is how a host's packages relate to a version of Kubernetes.
type State struct {
	Version string
	Other   []string // the packages that have another version
	Stale   []string // those of them whose binaries have Version
	Fix     string   // how to update the stale packages by hand
	Backup  string   // the directory with the originals of the repository files that Update has edited

	refreshKey string // how to replace the repository's signing key
}

// keyExpired is in update.sh's error for that case.
const keyExpired = "signing key has expired"

// Survey compares a host's packages with a version.
func Survey(ctx context.Context, h host.Host, version string) (State, error) {
	reply, err := host.Inspect(ctx, h, host.Script{What: "list packages", Text: surveyText + "frame_end\n", Args: []string{version}})
	return parse(reply, version), err
}

// Update installs a version of the stale packages, and keeps their holds. It returns the previous state, even if the installation
// fails. The host finishes the update if quorate is killed.
func Update(ctx context.Context, h host.Host, at layout.Layout, version string) (State, error) {
	before, err := Survey(ctx, h, version)
	if err != nil || len(before.Stale) == 0 {
		return before, err
	}
	ctx, cancel := limits.With(ctx, limits.Packages)
	defer cancel()
	reply, err := host.Query(ctx, h, host.Script{What: "update packages", Text: at.Script(surveyText + updateText), Args: []string{version},
		Unit: "packages"})
	before.Backup = reply.Text("kept")
	if exit, is := errors.AsType[*host.ExitError](err); is && strings.Contains(exit.Stderr, keyExpired) {
		before.Fix = before.refreshKey + "; then " + before.Fix
	}
	return before, err
}

func parse(reply host.Reply, version string) State {
	s := State{Version: version, Other: strings.Fields(reply.Text("other")), Stale: strings.Fields(reply.Text("stale"))}
	if len(s.Stale) == 0 {
		return s
	}
	s.refreshKey = cmp.Or(reply.Text("key"), "download the current key as Kubernetes' installation guide describes")
	if reply.Text("minors") == "" {
		s.Fix = "make sure that one of the host's package repositories has " + version + "; then "
	}
	s.Fix += "run `" + strings.ReplaceAll(reply.Text("commands"), "\n", "`, `") +
		"`; or, without access to a repository, copy the packages of " + version + " to the host, install them, and hold them"
	return s
}

// Problem describes the stale packages.
func (s State) Problem() string {
	return "the package manager lists another version of " + strings.Join(s.Stale, ", ") + " than the installed " + s.Version +
		", which a package update or reinstall would overwrite"
}
