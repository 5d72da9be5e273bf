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

// adoptedEtcd returns the version for an old cluster's etcd. With "", a static pod gets the default one, and a unit keeps its own.
func (s Spec) adoptedEtcd(kubernetes string) string {
	if s.Adopted == nil || s.Adopted.Versions["etcd"] == "" || s.Origins().EtcdUnmanaged() {
		return ""
	}
	was, usual := s.Adopted.Versions["etcd"], release.Set(kubernetes)["etcd"]
	upgraded := release.Minor(kubernetes) > release.Minor(s.Adopted.Versions["kubernetes"])
	switch {
	case !s.Origins().Cloned(model.Etcd):
		if !upgraded || release.Compare(was, usual) > 0 {
			return was
		}
	case upgraded && release.EtcdLeaves(was) != "" && release.Compare(was, release.SoundEtcd) < 0 &&
		release.Compare(usual, release.SoundEtcd) >= 0:
		return release.UnitEtcd
	}
	return ""
}

// RecordAdoptedEtcd fills in adopted.versions for an old cluster, if its etcd needs that.
func (s *Spec) RecordAdoptedEtcd(version string) {
	needed := version != release.Set(s.Kubernetes.Version)["etcd"]
	if s.Origins().Cloned(model.Etcd) {
		needed = release.Compare(version, release.SoundEtcd) < 0
	}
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
