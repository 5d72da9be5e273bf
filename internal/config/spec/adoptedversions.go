package spec

import (
	"maps"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
)

// VersionOverrides returns the component versions that replace the defaults of a Kubernetes version: those in artifacts.versions, and
// the one that follows from adopted.versions for etcd.
func (s Spec) VersionOverrides(kubernetes string) map[string]string {
	out := map[string]string{}
	if etcd := s.adoptedEtcd(kubernetes); etcd != "" {
		out["etcd"] = etcd
	}
	maps.Copy(out, s.Artifacts.Versions)
	return out
}

// VersionsToFetch is like VersionOverrides, and has the etcd with which hand-written units were adopted, if the default one could not
// restore their snapshots.
func (s Spec) VersionsToFetch(kubernetes string) map[string]string {
	out, was := s.VersionOverrides(kubernetes), s.adopted().Versions
	unchanged := out["etcd"] == "" && was["etcd"] != "" && release.Minor(kubernetes) == release.Minor(was["kubernetes"])
	if unchanged && s.Origins().Cloned(model.Kubelet) && release.Series(was["etcd"]) != release.Series(release.Set(kubernetes)["etcd"]) {
		out["etcd"] = was["etcd"]
	}
	return out
}

// adoptedEtcd returns the version for an old cluster's etcd. With "", a static pod gets the default one, and a unit keeps its own.
func (s Spec) adoptedEtcd(kubernetes string) string {
	if s.Adopted == nil || s.Adopted.Versions["etcd"] == "" || s.Origins().EtcdUnmanaged() {
		return ""
	}
	was, usual := s.Adopted.Versions["etcd"], release.Set(kubernetes)["etcd"]
	upgraded := release.Minor(kubernetes) > release.Minor(s.Adopted.Versions["kubernetes"])
	switch {
	case !s.Origins().Cloned(model.Etcd):
		// One minor version has an older default than the previous one, which the cluster may have received on the way.
		previous := release.Set(release.Since(release.Minor(kubernetes) - 1).String())["etcd"]
		if upgraded && release.Compare(previous, was) > 0 {
			was = previous
		}
		if !upgraded || release.Compare(was, usual) > 0 {
			return was
		}
	case upgraded && release.EtcdLeaves(was) != "" && release.Compare(was, release.SoundEtcd) < 0 &&
		release.Compare(usual, release.SoundEtcd) >= 0:
		return release.EtcdForOldClusters
	}
	return ""
}

// RecordAdoptedEtcd fills in adopted.versions for an old cluster, unless its etcd is a unit that can keep its version.
func (s *Spec) RecordAdoptedEtcd(version string) {
	needed := !s.Origins().Cloned(model.Etcd) || release.Compare(version, release.SoundEtcd) < 0
	if needed && release.Series(version) != "" && !release.Recent.In(s.Kubernetes.Version) {
		s.Adopted.Versions = map[string]string{"kubernetes": s.Kubernetes.Version, "etcd": version}
	}
}

func validateAdoptedVersions(r *report, a *Adopted) {
	if a == nil || len(a.Versions) == 0 {
		return
	}
	for _, name := range []string{"kubernetes", "etcd"} {
		if is := a.Versions[name]; release.Series(is) == "" {
			r.bad("spec.adopted.versions."+name, "the version at the time of adoption", "%s is not a version", shown(is))
		}
	}
}
