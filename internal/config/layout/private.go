package layout

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/model"
)

// Private returns the directory of a component that runs as a dedicated user. The cluster's files belong to root, so the directory holds
// that user's copies of the files that the component reads.
func (l Layout) Private(c model.Component) string { return l.Own.State + "/" + l.Unit(c) }

// User returns the system user of a component that runs as a dedicated user.
func (l Layout) User(c model.Component) string {
	if slices.Contains(model.LocalLBs, c) {
		return l.LocalLBUser
	}
	return l.Unit(c)
}

// For returns the layout as seen by a component that runs as a dedicated user: its private copies replace root's files.
func (l Layout) For(c model.Component) Layout {
	root, private := l.Kubernetes+"/", l.Private(c)+"/"
	l.PKI = l.PKI.moved(private + "pki")
	for _, p := range []*string{
		&l.APIServer.AuditPolicy, &l.APIServer.Authentication, &l.APIServer.Admission,
		&l.ControllerManager.Kubeconfig, &l.Scheduler.Kubeconfig, &l.Scheduler.Config,
	} {
		if rest, ok := strings.CutPrefix(*p, root); ok {
			*p = private + rest
		}
	}
	return l
}

// Original returns the path of root's file, given the path of a component's private copy. It reports false for any other path.
func (l Layout) Original(c model.Component, path string) (string, bool) {
	rest, ok := strings.CutPrefix(path, l.Private(c)+"/")
	if key, is := strings.CutPrefix(rest, "pki/"); ok && is {
		return l.PKI.Dir + "/" + key, true
	}
	return l.Kubernetes + "/" + rest, ok
}
