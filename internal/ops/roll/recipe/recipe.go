// Package recipe holds the scripts that ship with `quorate roll`.
//
// A recipe defines three shell functions, which common.sh calls: check, change and verify. With QUORATE_CHECK=1, it changes nothing,
// and exits with 0 if it can work, with 100 if there is nothing to do, and otherwise with the reason in its output.
package recipe

import (
	_ "embed"
	"fmt"
	"path"
	"slices"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/host"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/util/lists"
)

// Recipe is a script that changes one drained host. It can be repeated after an interruption.
type Recipe struct {
	Name, Summary string
	Script        string   // without the variables that For adds
	GoBack        string   // how to undo it on one host
	Migrates      bool     // it changes what the goal of a host depends on
	Retires       []string // the services that need not run afterwards, as --accept-loss names them

	binaries   []string // what it needs from the artifact store
	newRuntime bool     // it changes the kubelet's CRI socket
}

var (
	//go:embed common.sh
	common string
	//go:embed updates.sh
	updates string
	//go:embed containerd.sh
	containerd string
	//go:embed docker.sh
	docker string
	//go:embed cgroup.sh
	cgroup string
)

var all = []Recipe{
	{Name: "os-updates", Summary: "install the distribution's updates, except those of Kubernetes and etcd", Script: updates,
		GoBack: "install the previous versions, which " + dir("os-updates") + "/before lists on the host, or boot the previous kernel"},
	{Name: "containerd-2", Migrates: true,
		Summary: "replace containerd 1.x with 2.x, and keep its configuration", Script: containerd,
		GoBack: goBack("containerd-2"), binaries: []string{"containerd", "containerd-shim-runc-v2", "ctr"}},
	{Name: "docker-to-containerd", Migrates: true,
		Summary: "migrate the kubelet from Docker to containerd, with its images and mirrors", Script: docker,
		GoBack: goBack("docker-to-containerd") + "; with kubeadm, also restore the Node's cri-socket annotation", newRuntime: true,
		Retires: []string{"service/docker", "service/cri-docker", "service/cri-dockerd"}},
	{Name: "cgroup-v2", Migrates: true,
		Summary: "boot with cgroup v2", Script: cgroup, GoBack: goBack("cgroup-v2")},
}

// dir is where a recipe keeps its files on a host.
func dir(name string) string { return path.Join(layout.Quorate().State, "recipes", name) }

func goBack(name string) string {
	return "run `sh " + dir(name) + "/go-back` on the host, and reboot it"
}

// Names lists the recipes.
func Names() []string { return lists.Map(all, func(r Recipe) string { return r.Name }) }

// Find returns the recipe with a name.
func Find(name string) (Recipe, bool) {
	if i := slices.Index(Names(), name); i >= 0 {
		return all[i], true
	}
	return Recipe{}, false
}

// Notes returns what the reader of a plan should know.
func (r Recipe) Notes(g *goal.Goal) []string {
	notes := []string{"to go back, " + r.GoBack}
	if slices.Contains(r.binaries, "containerd") {
		notes = append(notes, "package updates will no longer patch containerd: its binaries are diverted with dpkg-divert, and on RPM hosts "+
			"you must exclude its package; to get updates again, switch to a package of containerd 2 (docs/patching.md)")
	}
	if version := g.Artifacts.Versions.Get("containerd"); len(r.binaries) > 0 && release.Unmaintained("containerd", version) {
		notes = append(notes, release.Advice("containerd", version))
	}
	return notes
}

// For returns the complete script for a host.
func (r Recipe) For(g *goal.Goal, id model.HostID) string {
	return r.assemble(g.LayoutOn(id), g.Artifacts.Versions.Kubernetes)
}

// Print returns the complete script for a host with the usual paths.
func (r Recipe) Print() string { return r.assemble(layout.Systemd(), release.OldestMaintained()) }

// assemble takes the version of Kubernetes that the script assumes if the kubelet is not running.
func (r Recipe) assemble(at layout.Layout, kubernetes string) string {
	if at.OnDocker() {
		at.Units[model.Containerd] = layout.Systemd().Unit(model.Containerd)
	}
	variables := fmt.Sprintf("dir=%s kubernetes=%s\nCRI_V1=%s ONLY_CRI_V1=%s STABLE_CGROUP_V2=%s\nDOCKERSHIM_STATE='%s'\n", dir(r.Name),
		host.Quote(kubernetes), release.CRIv1, release.OnlyCRIv1, release.StableCgroupV2, service.DockershimState)
	return fmt.Sprintf("#!/bin/sh\n# %s: %s.\n# To go back, %s.\n", r.Name, r.Summary, r.GoBack) +
		at.Script(variables+service.DockershimFunctions+common+"\n"+r.Script+"\nmain \"$@\"\n")
}
