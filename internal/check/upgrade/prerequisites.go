package upgrade

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/disk"
	"quorate.dev/quorate/internal/util/finding"
)

// roomPerMinor is the disk space for one minor version's binaries and images, which stay on the hosts.
const roomPerMinor = 1 << 30

// prerequisites checks what the new version depends on: the etcd version and free disk space.
func (l *checker) prerequisites() {
	l.etcdVersion()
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

// volumes finds pods with gitRepo volumes, which the new kubelets would not start.
func (l *checker) volumes(pods []corev1.Pod) {
	var names []string
	for _, p := range pods {
		//nolint:staticcheck // this check exists because the field is deprecated
		if p.Status.Phase == corev1.PodRunning && slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.GitRepo != nil }) {
			names = append(names, p.Namespace+"/"+p.Name)
		}
	}
	if len(names) > 0 && release.NoGitRepoVolumes.In(l.To) {
		l.before(release.NoGitRepoVolumes).note(finding.Error, "volumes", "clone the repository in an init container instead",
			"gitRepo volumes are disabled since 1.33 and removed in 1.36; these pods use one: %s", some(names))
	}
}

// etcdVersion checks the version that etcd will have after the upgrade.
func (l *checker) etcdVersion() {
	version, fix := l.etcd, "remove etcd from artifacts.versions to upgrade it too"
	managed := len(l.etcdVersions()) > 0
	if l.ob.Have.Origins.EtcdUnmanaged() {
		fix = "upgrade etcd manually"
	} else if l.ob.Have.Origins.Cloned(model.Etcd) {
		fix = "set artifacts.versions.etcd to " + release.EtcdForOldClusters + " or newer"
	}
	if origins := l.ob.Have.Origins; (origins.EtcdUnmanaged() || origins.Cloned(model.Etcd)) && l.crosses(release.ValidEtcdAuthority) {
		fix += ", but to no version after " + release.EtcdForOldClusters + " until the cluster runs " + release.ValidEtcdAuthority.String()
	}
	for _, is := range l.ob.Etcd.Status {
		if !managed && is.Version != "" && release.Compare(is.Version, version) < 0 {
			version = is.Version
		}
		if first := release.Upgrades + 1; l.crosses(first) && release.EtcdMayReject(first.String(), is.Version) {
			l.note(finding.Error, "etcd", "use etcd "+release.EtcdForOldClusters+" until "+release.ValidEtcdAuthority.String(),
				"etcd %s may reject all requests from the API servers of 1.22 and 1.23", is.Version)
			return
		}
	}
	for _, m := range release.EtcdRequired {
		if l.old() && m.Unmet(l.To, version) {
			l.before(m.Since).note(finding.Error, "etcd", fix, "etcd would stay at %s, which is too old for Kubernetes %s", version, m.Since)
			return
		}
	}
	isPod := slices.ContainsFunc(l.ob.Goal.IDs(), func(id model.HostID) bool { return l.ob.Goal.Want.Hosts[id].Components[model.Etcd].Pod })
	switch {
	case !managed:
	case isPod && release.EtcdForManifests.Unmet(l.To, version):
		l.before(release.EtcdForManifests.Since).note(finding.Error, "etcd", fix, "the cluster file pins etcd to %s, which lacks flags that "+
			"kubeadm %s sets, so no member could be added or replaced", version, release.Series(l.To))
	case release.EtcdForKubeadm.Unmet(l.To, version):
		l.before(release.EtcdForKubeadm.Since).note(finding.Warning, "etcd", fix,
			"the cluster file pins etcd to %s, but kubeadm %s requires at least %s", version, release.Series(l.To), release.EtcdForKubeadm.Version)
	}
}
