package upgrade

import (
	"context"
	"fmt"
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/release"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/edit"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/limits"
	"quorate.dev/quorate/internal/util/lists"
)

// configFiles finds configuration files with an apiVersion that the upgrade removes.
func (l *checker) configFiles(ctx context.Context) {
	for _, id := range l.ob.Goal.IDs() {
		for component, want := range l.ob.Goal.Hosts[id].Services {
			if want != nil {
				l.warnIfFailed("flags", l.configFile(ctx, id, model.Component(component), want))
			}
		}
	}
}

func (l *checker) configFile(ctx context.Context, id model.HostID, component model.Component, want *service.Service) error {
	config := release.ConfigFiles[component.String()]
	removed := lists.Where(config.Versions, func(v release.ConfigVersion) bool { return l.crosses(v.Removed) })
	if len(removed) == 0 {
		return nil
	}
	file := fileOfFlag(config.Flag, l.ob.Facts[id].Services[component], want)
	h := l.On(id)
	if file == "" || h == nil {
		return nil
	}

	ctx, cancel := limits.With(ctx, limits.Inspect)
	defer cancel()
	text, err := h.ReadFile(ctx, file)
	if err != nil {
		return err
	}
	var header metav1.TypeMeta
	if err := yaml.Unmarshal(text, &header); err != nil {
		return fmt.Errorf("%s on %s: %w", file, id, err)
	}

	old, found := lists.Find(removed, func(v release.ConfigVersion) bool { return v.APIVersion == header.APIVersion })
	if !found {
		return nil
	}
	fix := fmt.Sprintf("convert the file to %s, and restart %s", old.Successor, component)
	if !old.SuccessorSince.In(l.running()) {
		fix = fmt.Sprintf("once the cluster has reached %s, %s", old.SuccessorSince, fix)
	}
	problem := fmt.Sprintf("%s %s cannot read files of %s", component, old.Removed, old.APIVersion)
	where := fmt.Sprintf("%s on %s", file, id)
	l.before(old.Removed).under(problem, where).note(finding.Error, "flags", fix, "%s: %s", problem, where)
	return nil
}

// fileOfFlag returns the path on the host of the file that a component's flag names, or "".
func fileOfFlag(flag string, is service.State, want *service.Service) string {
	if want.Made != nil {
		return fileOfPodFlag(flag, is.Manifest, want.Made)
	}
	if len(is.Argv) == 0 { // hostSettings reports that
		return ""
	}

	file := edit.ReadArguments(is.Argv[1:]).One(flag)
	if file == "" || path.IsAbs(file) {
		return file
	}
	return fmt.Sprintf("/proc/%d/cwd/%s", is.PID, file)
}

func fileOfPodFlag(flag, manifest string, want *service.Made) string {
	pod, err := edit.ReadPod(manifest)
	if err != nil { // hostSettings reports that
		return ""
	}

	values := pod.Flags().Get(flag)
	if override, ok := want.Flags[flag]; ok {
		values = service.Each(override)
	}
	if len(values) == 0 {
		return ""
	}
	return pathOnHost(manifest, values[len(values)-1])
}

// pathOnHost translates a path in a static pod through its innermost mount. Without one, it assumes the same path on the host.
func pathOnHost(manifest, file string) string {
	var pod corev1.Pod
	if yaml.Unmarshal([]byte(manifest), &pod) != nil || len(pod.Spec.Containers) == 0 {
		return file
	}

	onHost := file
	longest := 0
	for _, mount := range pod.Spec.Containers[0].VolumeMounts {
		volume, _ := lists.Find(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
		rest, below := strings.CutPrefix(file+"/", path.Clean(mount.MountPath)+"/")
		if below && volume.HostPath != nil && len(mount.MountPath) > longest {
			onHost = path.Join(volume.HostPath.Path, mount.SubPath, rest)
			longest = len(mount.MountPath)
		}
	}
	return onHost
}
