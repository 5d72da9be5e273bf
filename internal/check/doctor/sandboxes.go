package doctor

import (
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/backup/hoststate"
	"quorate.dev/quorate/internal/check/leads"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/plain"
)

// sandboxGrace is longer than the kubelet waits between two attempts. A few failures are common while a network plugin starts.
const sandboxGrace = 20 * time.Second

// addSandboxFailures reports the pods that get no sandbox on a host, with the kubelet's error. Without the API, only its log tells.
func (r *Report) addSandboxFailures(h leads.Host) {
	kubelet, _ := lists.Find(h.Services, func(v hoststate.Service) bool { return len(v.SandboxFailures()) > 0 })
	failures := kubelet.SandboxFailures()
	if len(failures) == 0 || hasOtherCause(h, failures) {
		return
	}

	ofSystem := lists.Where(failures, func(f hoststate.SandboxFailure) bool { return f.Namespace == metav1.NamespaceSystem })
	failures = slices.Concat(ofSystem, failures)
	pods := lists.Add(nil, lists.Map(failures, func(f hoststate.SandboxFailure) string { return f.Namespace + "/" + f.Pod })...)
	problem := "in the last minute, the kubelet has failed to create or stop the sandbox of " + lists.Abridge(pods, ", ", 3)
	kubelet.Errors = []hoststate.LoggedError{failures[0].LoggedError}
	entry := leads.EntryOf(h, kubelet)

	if !persist(ofSystem, h.At) {
		r.Notes = append(r.Notes, plain.Line(problem+": "+entry.Message))
		return
	}
	r.add(finding.Finding{Level: finding.Error, Check: "runtime", Host: h.Name, Problem: problem,
		Fix: "check the container runtime, its sandbox image and the network plugin; " + nextFor(kubelet)}, []string{"disk"})
	r.Logs = append(r.Logs, entry)

	// A pod is taken for the static pod by its name alone, so that one's own error is shown too.
	if failing := h.Failing(); len(failing) > 0 && len(failing[0].Errors) > 0 {
		r.Logs = append(r.Logs, leads.EntryOf(h, failing[0]))
	}
}

// hasOtherCause reports whether a service fails, unless the lowest one is a static pod that gets no sandbox and has logged no fatal error.
func hasOtherCause(h leads.Host, failures []hoststate.SandboxFailure) bool {
	failing := h.Failing()
	if len(failing) == 0 {
		return false
	}

	lowest := failing[0]
	hasExited := slices.ContainsFunc(lowest.Errors, func(e hoststate.LoggedError) bool { return e.Fatal })
	getsNoSandbox := slices.ContainsFunc(failures, func(f hoststate.SandboxFailure) bool {
		return f.Namespace == metav1.NamespaceSystem && strings.HasPrefix(f.Pod, lowest.Name+"-")
	})
	return lowest.Manifest == "" || hasExited || !getsNoSandbox
}

// persist reports whether failures have gone on for a while, and have not ended.
func persist(failures []hoststate.SandboxFailure, now time.Time) bool {
	return slices.ContainsFunc(failures, func(latest hoststate.SandboxFailure) bool {
		isEarlier := func(f hoststate.SandboxFailure) bool { return latest.Last.Sub(f.First) >= sandboxGrace }
		return now.Sub(latest.Last) < sandboxGrace && slices.ContainsFunc(failures, isEarlier)
	})
}
