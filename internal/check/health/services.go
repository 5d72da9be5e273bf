package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/check/baseline"
	"quorate.dev/quorate/internal/client/kubeapi"
	"quorate.dev/quorate/internal/model"
	"quorate.dev/quorate/internal/util/finding"
	"quorate.dev/quorate/internal/util/lists"
)

// mostNamed is the number of applications or pods that a summary names.
const mostNamed = 3

// UnreadyOn lists the nodes where a cluster service's pod fails. It is the Details of the finding, whose Host is only the first.
type UnreadyOn []string

// workloads reports the cluster services that lack ready pods, and summarizes the applications that do.
func (c *checker) workloads(ctx context.Context) error {
	all, err := listWorkloads(ctx, c.get, func(w workload) bool {
		return w.isDNS() || (w.lacksPods() && !strings.HasPrefix(w.Metadata.Name, baseline.TestName))
	}, "DaemonSet", "Deployment", "StatefulSet")
	if err != nil {
		return err
	}
	c.judgeDNS(lists.Where(all, workload.isDNS))

	var applications []string
	pods := map[string][]corev1.Pod{}
	for _, w := range lists.Where(all, workload.lacksPods) {
		if !w.isClusterService() {
			applications = append(applications, w.summary())
			continue
		}

		namespace := w.Metadata.Namespace
		if _, listed := pods[namespace]; !listed {
			pods[namespace], err = kubeapi.List[corev1.Pod](ctx, c.get, "/api/v1/namespaces/"+namespace+"/pods", nil, nil)
			if err != nil {
				return err
			}
		}
		c.judgeService(w, lists.Where(pods[namespace], w.owns))
	}

	if len(applications) > 0 {
		c.ApplicationsLackPods = true
		c.note("applications that lack ready pods: %s", lists.Abridge(applications, ", ", mostNamed))
	}
	return nil
}

func (w workload) summary() string {
	if failure := w.createFailure(); failure != "" {
		return fmt.Sprintf("%s (%d of %d; %s)", w.Metadata, w.ready(), w.wanted(), failure)
	}
	return fmt.Sprintf("%s (%d of %d)", w.Metadata, w.ready(), w.wanted())
}

func (c *checker) judgeDNS(servers []workload) {
	if len(servers) == 0 || slices.ContainsFunc(servers, func(w workload) bool { return w.wanted() > 0 }) {
		return
	}

	if w := servers[0]; w.kind == "Deployment" {
		c.problem(finding.Finding{Check: DNSCheck, Problem: fmt.Sprintf("the Deployment %s of cluster DNS is scaled to 0", w.Metadata),
			Fix: "run `kubectl -n kube-system scale deployment " + w.Metadata.Name + " --replicas=2`; or, if it was replaced, delete it"})
	}
}

// judgeService reports a cluster service that has a failing pod, or no ready one.
func (c *checker) judgeService(w workload, pods []corev1.Pod) {
	unready := lists.Where(pods, isUnready)
	describe := "look for the cause with `kubectl -n " + w.Metadata.Namespace + " describe "
	failing := lists.Where(unready, func(p corev1.Pod) bool { return c.isFailing(p) || (w.ready() == 0 && keepsExiting(p)) })
	isStarting := c.age(w.Metadata.CreationTimestamp) < startTime || slices.ContainsFunc(unready, c.isStarting) ||
		slices.ContainsFunc(pods, c.isMakingWay)

	switch {
	case len(failing) > 0:
		nodes := UnreadyOn(lists.Map(failing, func(p corev1.Pod) string { return p.Spec.NodeName }))
		c.problem(finding.Finding{Check: ServiceCheck, Host: nodes[0], Details: nodes,
			Problem: w.shortfall() + ": " + trouble(failing[0]), Fix: describe + "pod " + failing[0].Name + "`"})
	case w.ready() == 0 && w.createFailure() != "":
		c.problem(finding.Finding{Check: PodCreationCheck,
			Problem: w.shortfall() + ", and the last attempt to create one failed: " + w.createFailure(),
			Fix:     "correct what the error names, such as a quota, a webhook or a ServiceAccount; the controller retries with a growing delay"})
	case (w.ready() > 0 || isStarting) && len(unready) > 0:
		c.note("%s: %s", w.shortfall(), trouble(unready[0]))
	case w.ready() > 0 || isStarting:
		c.note("%s", w.shortfall())
	case len(unready) > 0:
		c.problem(finding.Finding{Check: ServiceCheck, Host: unready[0].Spec.NodeName,
			Problem: w.shortfall() + ": " + trouble(unready[0]), Fix: describe + "pod " + unready[0].Name + "`"})
	default:
		c.problem(finding.Finding{Check: ServiceCheck, Problem: w.shortfall() + ", and no pod that is starting",
			Fix: describe + w.resource() + " " + w.Metadata.Name + "`"})
	}
}

func isUnready(p corev1.Pod) bool {
	hasEnded := p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
	return !hasEnded && !kubeapi.PodReady(&p)
}

// isStarting reports whether a pod may still become ready by itself. Errors are common in that time, and the kubelet retries.
func (c *checker) isStarting(p corev1.Pod) bool {
	events := []time.Time{p.CreationTimestamp.Time, c.ob.API.Nodes[model.HostID(p.Spec.NodeName)].ReadySince}
	if !keepsExiting(p) { // such a pod can be ready for a moment after each restart
		events = append(events, kubeapi.PodCondition(p, corev1.PodReady).LastTransitionTime.Time)
	}
	return slices.ContainsFunc(events, func(at time.Time) bool { return c.age(at) < startTime })
}

func keepsExiting(p corev1.Pod) bool {
	_, reason := kubeapi.FailedContainer(p)
	return reason == "CrashLoopBackOff"
}

// isMakingWay reports whether a pod is terminating in time. Some controllers create its replacement only afterwards.
func (c *checker) isMakingWay(p corev1.Pod) bool {
	return p.DeletionTimestamp != nil && c.age(p.DeletionTimestamp.Time) < startTime
}

// isFailing reports whether a pod that is not ready should be. A node that is not ready has a finding of its own.
func (c *checker) isFailing(p corev1.Pod) bool {
	return c.ob.API.Nodes[model.HostID(p.Spec.NodeName)].Ready && !c.isStarting(p)
}

// trouble says why a pod is not ready.
func trouble(p corev1.Pod) string {
	_, reason := kubeapi.FailedContainer(p)
	switch {
	case reason != "":
		return p.Name + " is in state " + reason
	case p.Spec.NodeName == "":
		return strings.TrimSuffix(p.Name+" has no node: "+kubeapi.PodCondition(p, corev1.PodScheduled).Message, ": ")
	case p.Status.Phase == corev1.PodPending:
		return p.Name + " has not started"
	}
	return p.Name + " is not ready"
}
