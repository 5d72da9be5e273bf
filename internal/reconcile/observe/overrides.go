package observe

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/node/service"
	"quorate.dev/quorate/internal/reconcile/goal"
	"quorate.dev/quorate/internal/reconcile/observe/inspect"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// SecondManifests finds other manifests of a host's static pods. The kubelet runs only one of them, so quorate could
// neither change nor stop the pod.
func SecondManifests(h *goal.Host, f inspect.Facts) (found []finding.Finding) {
	for v := range model.NumComponents {
		if h.Services[v] == nil || !h.Services[v].IsPod() {
			continue
		}
		for _, file := range f.Overrides[v].Manifests {
			found = append(found, finding.Finding{Fix: "move it out of that directory (the pod restarts if the two differ)",
				Problem: fmt.Sprintf("%s is a second manifest of the pod %s, and the kubelet may run it instead", plain.Line(file), v)})
		}
	}
	return found
}

// ReplacedCommand finds drop-ins that replace the command of a unit which quorate writes.
func (o *Observation) ReplacedCommand(id model.HostID, v model.Component) (finding.Finding, bool) {
	s := o.Goal.Host(id).Services[v]
	if s == nil || s.IsPod() || s.Unit == "" {
		return finding.Finding{}, false
	}
	files := lists.Where(o.Facts[id].Overrides[v].DropIns, func(file string) bool {
		return !slices.ContainsFunc(s.Files, func(own service.File) bool { return own.Path == file })
	})
	return finding.Finding{
		Problem: fmt.Sprintf("%s sets ExecStart, so %s does not get the command line from the cluster file",
			plain.Line(strings.Join(files, ", ")), v),
		Fix: fmt.Sprintf("put any flags that you need in the cluster file, remove the ExecStart lines, and run `systemctl daemon-reload && "+
			"systemctl restart %s`", s.Name)}, len(files) > 0
}
