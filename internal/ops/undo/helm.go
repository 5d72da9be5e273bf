package undo

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Helm stores each revision of a release in a Secret or a ConfigMap. helm uninstall marks the newest before it deletes anything, and a
// marked release cannot be upgraded. So the mark counts as the beginning of that object's deletion, like a deletionTimestamp.

// The marks, which are values of the label status.
const (
	uninstalling = "uninstalling"
	uninstalled  = "uninstalled" // with --keep-history, in place of the removal
)

// longestUninstall is how long helm uninstall may wait for hooks and finalizers, and still be taken for one command. Helm's default timeout
// for each of its three waits is 5 minutes.
const longestUninstall = 15 * time.Minute

// isRelease reports whether an object is a revision of a Helm release that this job can bring back.
func (j *Job) isRelease(r Ref) bool {
	return (r.resource == secrets || r.resource == configMaps) && strings.HasPrefix(r.Name, "sh.helm.release.v1.") &&
		(r == j.Target || j.Target.contains(r))
}

// markOf returns the mark of helm uninstall on an object, or "".
func (j *Job) markOf(r Ref, m *metav1.PartialObjectMetadata) string {
	if m == nil || !j.isRelease(r) || !isMark(m.Labels["status"]) {
		return ""
	}
	return m.Labels["status"]
}

func isMark(status string) bool { return status == uninstalling || status == uninstalled }

// noteReleases says how to repair the releases that stay marked: their record still exists, or the moment is after the mark.
func (p *Plan) noteReleases(context.Context, state) error {
	for _, i := range p.Objects {
		if !p.job.isRelease(i.ref) || i.old == nil || i.old.GetLabels()["status"] == uninstalled {
			continue
		}
		labels := i.old.GetLabels()
		if i.Action == Keep {
			labels = i.live.GetLabels()
		}
		if isMark(labels["status"]) {
			p.Notes = append(p.Notes, fmt.Sprintf("the Helm release %s keeps the status %s, so helm upgrade will refuse it; afterwards, run: "+
				"helm rollback %[1]s %[3]s -n %s --no-hooks", labels["name"], labels["status"], labels["version"], i.Namespace))
		}
	}
	return nil
}
