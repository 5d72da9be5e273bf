package upgrade

import (
	"context"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// numbers matches a version without its distribution's suffix.
var numbers = regexp.MustCompile(`^\d+\.\d+(\.\d+)?`)

// runtimes finds container runtimes that a new kubelet cannot use, or that are too old and that quorate does not upgrade.
func (l *checker) runtimes(ctx context.Context) (err error) {
	var nodes []corev1.Node
	if serving := l.ob.Have.Serving(); len(serving) > 0 {
		nodes, err = list[corev1.Node](ctx, l, serving[0], "/api/v1/nodes")
	}
	docker, containerd := l.ob.OnDocker(), map[string]string{}
	for _, n := range nodes {
		id := model.HostID(n.Name)
		switch runtime, version, _ := strings.Cut(n.Status.NodeInfo.ContainerRuntimeVersion, "://"); {
		case runtime == "docker" && l.ob.Facts[id].Err != nil:
			docker = lists.Add(docker, id)
		case runtime == "containerd":
			if s := l.ob.Goal.Host(id).Services[model.Containerd]; s != nil && s.Version == "" {
				containerd[n.Name] = numbers.FindString(version)
			}
		}
	}
	l.docker(lists.Where(lists.Set(docker), func(id model.HostID) bool { return l.ob.Goal.Hosts[id] != nil }))
	l.containerd(containerd)
	return err
}

func (l *checker) docker(ids []model.HostID) {
	fix := "migrate them with `quorate roll --recipe docker-to-containerd`"
	if !l.ob.Have.Origins.Cloned(model.Kubelet) { // a clone would use Docker too
		fix += "; or replace them with new nodes"
	}
	adapter := lists.Where(ids, func(id model.HostID) bool { return l.ob.Facts[id].Runtimes["cri-dockerd"] != "" })
	if len(adapter) > 0 {
		l.note(finding.Error, "runtimes", fix, "quorate cannot import images into Docker (cri-dockerd), which these nodes use: %s",
			model.Join(adapter, ", "))
	}
	if shim := lists.Without(ids, adapter); len(shim) > 0 && release.NoDockershim.In(l.To) && l.old() {
		l.before(release.NoDockershim).note(finding.Error, "runtimes", fix, "%s removes dockershim, and these nodes use Docker: %s",
			release.NoDockershim, model.Join(shim, ", "))
	}
}

func (l *checker) containerd(versions map[string]string) {
	if m := release.ContainerdRequired; l.below(m, versions) != "" {
		l.before(m.Since).note(finding.Error, "runtimes", l.containerdFix(m, versions),
			"%s needs CRI v1, and so containerd %s or newer: %s", m.Since, release.Series(m.Version), l.below(m, versions))
	}
	unmet := lists.Where(release.ContainerdRecommended, func(m release.Minimum) bool { return l.below(m, versions) != "" })
	if len(unmet) > 0 {
		m := unmet[len(unmet)-1]
		l.before(unmet[0].Since).note(finding.Warning, "runtimes", l.containerdFix(m, versions),
			"containerd recommends %s or newer for Kubernetes %s; these nodes run an older version: %s", m.Version, m.Since, l.below(m, versions))
	}
}

// containerdFix names the recipe only if that meets the minimum on every node: it leaves an existing containerd 2 as it is.
func (l *checker) containerdFix(m release.Minimum, versions map[string]string) string {
	for _, version := range versions {
		if m.Unmet(l.To, version) && !strings.HasPrefix(version, "1.") {
			return "upgrade containerd manually: quorate does not upgrade a containerd 2 that it did not install"
		}
	}
	fix := "run `quorate roll --recipe containerd-2`"
	if m.Unmet(l.To, l.ob.Goal.Artifacts.Versions.Containerd) {
		fix = "set spec.artifacts.versions.containerd to " + release.Recommended("containerd") + ", and " + fix
	}
	if !release.CRIv1.In(l.running()) {
		fix = "at " + release.CRIv1.String() + " or later, " + fix
	}
	return fix
}

// below lists the nodes whose version of a program is too old for the target.
func (l *checker) below(m release.Minimum, versions map[string]string) string {
	var old []string
	for name, version := range versions {
		if m.Unmet(l.To, version) {
			old = append(old, name+" ("+version+")")
		}
	}
	return some(old)
}

// systems finds hosts whose operating system or kernel is too old.
func (l *checker) systems() {
	var old []string
	kernels := map[string]string{}
	for _, id := range l.ob.Goal.IDs() {
		if f := l.ob.Facts[id]; f.OldHost() {
			old = append(old, string(id))
		} else if l.ob.Have.Hosts[id].Roles.Node() {
			kernels[string(id)] = numbers.FindString(f.Kernel)
		}
	}
	if len(old) > 0 {
		l.before(release.Upgrades+1).note(finding.Error, "systems", "replace them: add new hosts to the cluster file, remove these, and apply",
			"quorate does not upgrade hosts with an operating system as old as CentOS 7: %s", some(old))
	}
	if m := release.KernelForKubeadm; l.explains && l.below(m, kernels) != "" {
		l.before(m.Since).note(finding.Warning, "kernel", "boot a newer kernel, or replace these nodes",
			"kubeadm %s does not support Linux before %s: %s", m.Since, m.Version, l.below(m, kernels))
	}
}

// membership requires that nodes join and leave at the running version. One that leaves is not checked, and may not survive the next.
func (l *checker) membership() {
	if l.ob.API.Err != nil || l.first() == release.Since(release.Minor(l.running())) {
		return
	}
	changing := slices.DeleteFunc(l.ob.Have.IDs(), func(id model.HostID) bool {
		_, registered := l.ob.API.Nodes[id]
		joins := !registered && l.ob.Goal.Want.Hosts[id].Roles.Node()
		leaves := registered && l.ob.Goal.Hosts[id] == nil && !l.ob.Have.Hosts[id].Unlisted
		return !joins && !leaves
	})
	if len(changing) > 0 {
		l.before(l.first()).note(finding.Error, "nodes", "apply does that at the running version; then apply again",
			"these nodes must be added or removed first: %s", model.Join(changing, ", "))
	}
}
