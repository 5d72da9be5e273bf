package service

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/node/host"
)

// loadedFrom returns the path from which the service reads one of its files.
func (s Service) loadedFrom(path string) string {
	if i := slices.IndexFunc(s.Copies, func(c Copy) bool { return c.From == path }); i >= 0 {
		return s.Copies[i].To
	}
	return path
}

// Altered returns the files of a running unit that were changed or deleted outside quorate: the process has the desired stamp, but they do
// not have the contents that it stands for. sums holds the SHA-256 of the files on disk.
func (s Service) Altered(at State, sums map[string]string) (paths []string) {
	if s.Made != nil || s.Reload || !at.Up || at.PID == 0 || at.Read != s.Stamp() {
		return nil
	}
	unprotected := s
	unprotected.OOMScore = 0
	for i, f := range s.Rendered() {
		if sum := sums[f.Path]; !s.cold(f.Path) && sum != host.Sum(f.Content) && sum != host.Sum(unprotected.Rendered()[i].Content) {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// StartedWithAltered returns one of those files that had already changed when the process started, or "".
func (s Service) StartedWithAltered(at State, sums map[string]string) string {
	for _, path := range s.Altered(at, sums) {
		from := s.loadedFrom(path)
		if changed, seen := at.FileTimes[from]; seen && sums[from] == sums[path] && !changed.After(at.Started) {
			return path
		}
	}
	return ""
}

// WholeManifest reports whether the manifest of a control plane component can be parsed, and has not lost its end, where the volumes are.
func WholeManifest(text string) bool {
	var p corev1.Pod
	if yaml.Unmarshal([]byte(text), &p) != nil || len(p.Spec.Containers) == 0 || len(p.Spec.Volumes) == 0 {
		return false
	}
	return !slices.ContainsFunc(p.Spec.Containers[0].VolumeMounts, func(m corev1.VolumeMount) bool {
		return !slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == m.Name })
	})
}
