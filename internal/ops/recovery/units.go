package recovery

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe"
	"quorate.dev/quorate/internal/util/lists"
)

// onlyNewHosts reports whether every etcd host that responds is new, or is being set up by a restore.
func onlyNewHosts(ob *observe.Observation) bool {
	var restoring model.HostSet
	for _, h := range ob.Have.Hosts {
		restoring = restoring.With(h.Etcd.Recovery.Chosen.NewHosts.List()...)
	}
	return !slices.ContainsFunc(ob.Have.Critical(), func(id model.HostID) bool {
		h := ob.Have.Hosts[id]
		return h.Up() && h.Roles.Has(model.EtcdHost) && !isNew(ob, id) && !restoring.Has(id)
	})
}

// clonedUnits returns the adopted units that the new hosts lack, and that no other host can provide.
func (s Survey) clonedUnits(do goal.Recovery) (all []model.Component) {
	g := s.ob.Goal
	for _, name := range do.NewHosts {
		for _, v := range g.ClonedUnits(model.HostID(name)) {
			provides := func(other string) bool { h := s.ob.Have.Hosts[model.HostID(other)]; return h.Up() && h.Runs(v) }
			if v == model.Etcd && !isNew(s.ob, do.At) || v != model.Etcd && slices.ContainsFunc(g.File.Templates(name), provides) {
				continue
			}
			all = lists.Add(all, v)
		}
	}
	return all
}

// savedUnits verifies that the new hosts can get their adopted units from the backup.
func (s Survey) savedUnits(do goal.Recovery, old contents) error {
	g, units := s.ob.Goal, s.clonedUnits(do)
	for _, v := range units {
		if err := s.savedUnit(v); err != nil {
			return err
		}
	}
	if was, want := release.Series(old.etcdVersion), g.Artifacts.Versions.Etcd; slices.Contains(units, model.Etcd) && was != "" &&
		was != release.Series(want) {
		newest := release.Newest("etcd", old.etcdVersion)
		if was == release.Series(release.EtcdForOldClusters) && release.EtcdMayReject(g.Artifacts.Versions.Kubernetes, newest) {
			newest = release.EtcdForOldClusters
		}
		return fmt.Errorf("the snapshot is of etcd %s, and quorate would install %s, because a backup has no binaries. Set "+
			"spec.artifacts.versions.etcd to the version that you ran, or to %s", was, want,
			cmp.Or(newest, "another patch of "+was))
	}
	if from, _ := g.SavedHost(model.APIServer); slices.Contains(units, model.APIServer) && g.File.Spec.LoadBalancer.Kind == spec.NoBalancer &&
		from.Address != g.Host(do.At).Node.Address {
		return fmt.Errorf("the workers connect to %s directly, and quorate does not change the kubeconfigs of hand-written units. Give %s "+
			"that address", from.Address, do.At)
	}
	return nil
}

func (s Survey) savedUnit(v model.Component) error {
	const otherwise = "put a host that runs it and still has its disk back in the file"
	if to := s.ob.Goal.Artifacts.Versions; v == model.Containerd && !s.ob.Goal.Layout.OnDocker() && !release.CRIv1.In(to.Kubernetes) &&
		!release.ContainerdServesOldKubelets(to.Containerd) {
		return fmt.Errorf("a backup has no binaries, and quorate would install containerd %s, which kubelet %s cannot use. Set "+
			"spec.artifacts.versions.containerd to a patch of 1.7, or %s", to.Containerd, to.Kubernetes, otherwise)
	}
	from, found := s.ob.Goal.SavedHost(v)
	if !found {
		return fmt.Errorf("the archive of keys does not have %s's unit, so the new hosts cannot run it. Name another archive with %s, "+
			"or %s", v, s.keysFlag(), otherwise)
	}
	u, err := from.Unit(s.ob.Goal.Layout.Service(v)).Unit(v.String())
	if err != nil {
		return fmt.Errorf("the saved unit of %s: %w", v, err)
	}
	if v != model.Nginx && path.Base(u.Binary()) != v.String() {
		return fmt.Errorf("the saved unit of %s starts %s, which a backup does not include. Change the unit in the archive of keys to start "+
			"%s directly, or %s", v, u.Binary(), v, otherwise)
	}
	return nil
}

// savedVersion returns the Kubernetes version in the backup's cluster file, or "".
func (s Survey) savedVersion() string {
	var file struct {
		Spec struct{ Kubernetes struct{ Version string } }
	}
	if b := s.ob.Goal.Backup; b == nil || yaml.Unmarshal(b.Bundle.ClusterFile, &file) != nil {
		return ""
	}
	return file.Spec.Kubernetes.Version
}

// otherBinaries returns a note on the binaries that quorate will install for the saved units.
func (s Survey) otherBinaries(do goal.Recovery) []string {
	names := lists.Map(s.clonedUnits(do), func(v model.Component) string {
		if v == model.Nginx {
			return "the distribution's nginx"
		}
		return v.String() + " " + s.ob.Goal.Artifacts.Versions.Of(v.String())
	})
	if len(names) == 0 {
		return nil
	}
	return []string{"The binaries of the saved units, which a backup does not include. quorate installs these at the same paths: " +
		strings.Join(names, ", ") + "."}
}
