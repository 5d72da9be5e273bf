package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/step/precond"
	"quorate.dev/quorate/internal/util/lists"
)

// apiServerVersion returns the version whose data the mirror pod of an API server writes, or "" for any other pod.
func apiServerVersion(pod corev1.Pod) string {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; !mirror || len(pod.Spec.Containers) == 0 ||
		pod.Labels["component"] != model.APIServer.String() {
		return ""
	}
	c := pod.Spec.Containers[0]
	if older := edit.ReadArguments(slices.Concat(c.Command, c.Args)).One(release.EmulationFlag); older != "" {
		return "v" + strings.TrimPrefix(older, "kube=")
	}
	return service.ImageVersion(c.Image)
}

// dataVersion returns the Kubernetes version of a snapshot's data, or "" if it is unknown. In the middle of an upgrade, that is the older
// one. The cluster file in the snapshot does not tell, because it is stored before the upgrade. Neither do the kubelets of an adopted
// cluster, which may be several versions behind.
func (s Survey) dataVersion(old contents) string {
	versions := old.apiServers
	if len(versions) == 0 && s.ob.Goal.File.Spec.Adopted == nil {
		versions = lists.Map(old.controlPlanes, func(n kubeapi.NodeStatus) string { return n.Version })
	}
	if versions = lists.Where(versions, func(v string) bool { return release.Series(v) != "" }); len(versions) == 0 {
		return ""
	}
	return slices.MinFunc(versions, release.Compare)
}

// checkVersion refuses data that a newer minor version than the file's has written, and warns of older data.
func (s Survey) checkVersion(data string) (warnings []string, err error) {
	want := s.ob.Goal.File.Spec.Kubernetes.Version
	switch behaves := cmp.Or(s.ob.Goal.File.Spec.Emulated(), want); {
	case release.Series(data) == "":
	case release.Minor(data) > release.Minor(want):
		return nil, fmt.Errorf("its data is from Kubernetes %s, which the file's %s may be unable to read. Set spec.kubernetes.version to "+
			"the data's version, or restore data from before the upgrade", data, want)
	case release.Minor(data) < release.Minor(behaves):
		warnings = append(warnings, fmt.Sprintf("The data is from Kubernetes %s, and the file specifies %s, so this restore does not roll "+
			"back the upgrade. To do that, set spec.kubernetes.version to the data's version, and restore onto new or reinstalled hosts.", data,
			want))
	}
	ahead := lists.Where(s.ob.Have.IDs(), func(id model.HostID) bool {
		have, wanted := s.ob.Have.Hosts[id], s.ob.Goal.Want.Hosts[id]
		return have.Roles == model.Worker && precond.RollsBack(&have, &wanted, model.Kubelet)
	})
	if len(ahead) > 0 {
		warnings = append(warnings, fmt.Sprintf("The kubelets on %s are newer than the file's %s, and quorate does not downgrade them. To "+
			"use that version, reinstall those workers or remove them from the file.", model.Join(ahead, ", "), want))
	}
	return warnings, nil
}

// sameVersion refuses to start saved manifests or units with another minor version, whose flags differ. The exception is the version
// of the data, since the keys may have been saved after an upgrade, and the snapshot before it.
func (s Survey) sameVersion(do goal.Recovery, old contents) error {
	var was string
	if pod, found := s.savedPod(model.APIServer); found {
		_, was = service.SplitImage(pod.Image())
	} else if slices.Contains(s.clonedUnits(do), model.APIServer) {
		was = s.savedVersion()
	}
	want := release.Binary(s.ob.Goal.Artifacts.Versions.Kubernetes)
	switch {
	case release.Series(was) == "" || precond.SameMinor(was, want):
		return nil
	case !precond.SameMinor(old.version, want):
		return fmt.Errorf("the backup is of Kubernetes %s, and the file specifies %s. Set spec.kubernetes.version to the backup's version, "+
			"and upgrade afterwards", cmp.Or(old.version, was), want)
	}
	for _, v := range []model.Component{model.APIServer, model.ControllerManager, model.Scheduler} {
		ever, known := release.FlagTypes(v.String(), ""), release.FlagTypes(v.String(), want)
		unknown := lists.Where(s.savedFlags(v).Names(), func(flag string) bool {
			return ever[flag] != "" && known[flag] == "" || release.Lost(v.String(), want, flag)
		})
		if len(unknown) > 0 {
			return fmt.Errorf("the keys were saved with Kubernetes %s, and their %s has --%s, which %s does not accept. Name an archive of "+
				"that version with %s", was, v, strings.Join(unknown, ", --"), want, s.keysFlag())
		}
	}
	return nil
}

// savedFlags returns the flags in a component's saved manifest or unit.
func (s Survey) savedFlags(v model.Component) edit.Flags {
	if pod, found := s.savedPod(v); found {
		return pod.Flags()
	}
	from, _ := s.ob.Goal.SavedHost(v)
	unit, _ := from.Unit(s.ob.Goal.Layout.Service(v)).Unit(v.String()) // savedUnit reports the error
	return unit.Flags()
}
