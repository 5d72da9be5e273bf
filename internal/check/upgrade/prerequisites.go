package upgrade

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

const (
	// oldestEtcd is the minimum etcd version that kubeadm requires since 1.31.
	oldestEtcd = "3.5.24"
	// roomPerMinor is the disk space for one minor version's binaries and images, which stay on the hosts.
	roomPerMinor = 1 << 30
)

// oldestContainerd is the oldest containerd version that its project recommends for each Kubernetes minor version.
var oldestContainerd = map[int]string{35: "1.7.28", 36: "2.2.0", 37: "2.3.0"}

// prerequisites checks what the new version depends on: the etcd version and free disk space.
func (l *checker) prerequisites() {
	const unpin = "remove etcd from artifacts.versions to upgrade it too"
	isPod := slices.ContainsFunc(l.ob.Goal.IDs(), func(id model.HostID) bool { return l.ob.Goal.Want.Hosts[id].Components[model.Etcd].Pod })
	switch {
	case len(l.ob.Versions(model.Etcd)) == 0:
	case isPod && release.Minor(l.To) >= 36 && release.Minor(l.etcd) < 6:
		l.note(finding.Error, "etcd", unpin, "the cluster file pins etcd to %s, which lacks flags that kubeadm %s sets, so no member could be "+
			"added or replaced", l.etcd, release.Series(l.To))
	case release.Minor(l.To) > 30 && release.Compare(l.etcd, oldestEtcd) < 0:
		l.note(finding.Warning, "etcd", unpin, "the cluster file pins etcd to %s, but kubeadm %s requires at least %s", l.etcd,
			release.Series(l.To), oldestEtcd)
	}
	if len(l.From) == 0 {
		return
	}
	var tight []string
	minors := int64(max(1, release.Minor(l.To)-release.Minor(l.From[0])))
	for id := range l.ob.Goal.Hosts {
		need := minors * (roomPerMinor + l.ob.Etcd.Status[id].DBSize)
		if room, known := l.ob.Facts[id].Room.Get(); known && (disk.Space{FreeBytes: room}).Require(need) != nil {
			tight = append(tight, string(id))
		}
	}
	if len(tight) > 0 {
		l.note(finding.Warning, "disks", "free up disk space on these hosts",
			"binaries and images may need %d GiB, and etcd snapshots more; less than that is free on %s",
			minors, some(tight))
	}
}

// runtimes finds containerd installations that are too old and that quorate does not upgrade.
func (l *checker) runtimes(ctx context.Context, on model.HostID) error {
	oldest := oldestContainerd[release.Minor(l.To)]
	if oldest == "" {
		return nil
	}
	nodes, err := list[corev1.Node](ctx, l, on, "/api/v1/nodes")
	var old []string
	for _, n := range nodes {
		version, is := strings.CutPrefix(n.Status.NodeInfo.ContainerRuntimeVersion, "containerd://")
		version, _, _ = strings.Cut(version, "~") // strip Debian's suffix
		if s := l.ob.Goal.Host(model.HostID(n.Name)).Services[model.Containerd]; is && s != nil && s.Version == "" &&
			release.Series(version) != "" && release.Compare(version, oldest) < 0 {
			old = append(old, n.Name+" ("+version+")")
		}
	}
	if len(old) > 0 {
		l.note(finding.Warning, "runtimes", "upgrade containerd manually: quorate does not upgrade a runtime that it did not install",
			"containerd recommends %s or newer for Kubernetes %s; these nodes run an older version: %s", oldest, release.Series(l.To), some(old))
	}
	return err
}

// docker finds the nodes that cannot be upgraded because of their container runtime.
func (l *checker) docker() {
	if ids := lists.Where(l.ob.OnDocker(), func(id model.HostID) bool { return l.ob.Goal.Hosts[id] != nil }); len(ids) > 0 {
		l.note(finding.Error, "runtimes", "first migrate them to containerd, or replace them with new nodes",
			"quorate cannot import images into Docker (cri-dockerd), which these nodes use: %s", model.Join(ids, ", "))
	}
}

// volumes finds pods with gitRepo volumes, which the new kubelets would not start.
func (l *checker) volumes(pods []corev1.Pod) {
	var names []string
	for _, p := range pods {
		if p.Status.Phase == corev1.PodRunning && slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.GitRepo != nil }) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	if len(names) > 0 && release.Minor(l.To) >= 33 {
		l.note(finding.Error, "volumes", "clone the repository in an init container instead",
			"gitRepo volumes are disabled since 1.33 and removed in 1.36; these pods use one: %s", some(names))
	}
}
