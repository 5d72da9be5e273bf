package inspect

import (
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/model"
)

// Overrides are files that compete with the definition of a component.
type Overrides struct {
	Manifests []string // other manifests of its static pod, such as a backup copy
	DropIns   []string // systemd drop-ins that replace its command
}

func readOverrides(frames map[string]string, at layout.Layout) (all [model.NumComponents]Overrides) {
	for v := range model.NumComponents {
		all[v].DropIns = commandDropIns(frames["drop-ins"], at.Service(v))
	}
	for file, text := range otherManifests(frames) {
		var pod struct {
			Kind     string
			Metadata struct{ Name, Namespace string }
		}
		if yaml.Unmarshal([]byte(text), &pod) != nil || pod.Kind != "Pod" || pod.Metadata.Namespace != "kube-system" {
			continue
		}
		for v := range model.NumComponents {
			if pod.Metadata.Name == at.Unit(v) {
				all[v].Manifests = append(all[v].Manifests, file)
				slices.Sort(all[v].Manifests)
			}
		}
	}
	return all
}

// otherManifests returns the files in the static pod directory other than the components' own, by path.
func otherManifests(frames map[string]string) map[string]string {
	files := map[string]string{}
	for name, frame := range frames {
		if file, text, _ := strings.Cut(frame, "\n"); strings.HasPrefix(name, "other-manifest ") {
			files[file] = text
		}
	}
	return files
}

// commandDropIns reads lines of PATH:COUNT. Of drop-ins with the same name, systemd uses only the first.
func commandDropIns(lines, unit string) (files []string) {
	seen := map[string]bool{}
	for _, l := range Lines(lines) {
		file := l[:max(0, strings.LastIndex(l, ":"))]
		if path.Base(path.Dir(file)) != unit+".d" || seen[path.Base(file)] {
			continue
		}
		if seen[path.Base(file)] = true; !strings.HasSuffix(l, ":0") {
			files = append(files, file)
		}
	}
	return files
}
