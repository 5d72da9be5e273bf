package doctor

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/check/podnetwork"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
)

// explains reports whether c is a likely symptom of an earlier finding. after lists the checks that explain c on its own host.
func explains(cause, c finding.Finding, after []string) bool {
	unreached := c.Check == podnetwork.Check && strings.Contains(c.Problem, "cannot reach")
	switch cause.Check {
	case "addon":
		return unreached || c.Check == "kube-proxy" && strings.Contains(cause.Problem, kubeProxy.name)
	case "forward":
		return unreached && (cause.Host == c.Host || strings.Contains(c.Problem, " on "+cause.Host+" ")) ||
			cause.Host == c.Host && strings.Contains(c.Problem, "pods cannot be reached from")
	case "checkpoint": // the kubelet is down
		cause.Check = "service"
	}
	return cause.Host == c.Host && slices.Contains(after, cause.Check)
}

// networkReports reports whether a node has a problem with the pod network that contains a text.
func (s *Seen) networkReports(id model.HostID, text string) bool {
	return slices.ContainsFunc(s.network, func(r podnetwork.Result) bool {
		return r.Node == id && slices.ContainsFunc(r.Problems, func(f finding.Finding) bool { return strings.Contains(f.Problem, text) })
	})
}
