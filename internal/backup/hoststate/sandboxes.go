package hoststate

import (
	"regexp"
	"strings"
)

// SandboxFailure is an error with which the kubelet has given up an attempt to create or stop a pod's sandbox.
type SandboxFailure struct {
	LoggedError
	Namespace, Pod string
}

var (
	// If the network plugin fails, the kubelet may be unable to stop the first sandbox, and then tries to create no other.
	sandboxError = regexp.MustCompile(`with (Create|Kill)PodSandboxError`)
	// The kubelet names a pod in one of two forms, by version. The first ends a line, and is lost if that is cut.
	podAttribute = regexp.MustCompile(` pod="(?P<namespace>[a-z0-9-]+)/(?P<pod>[a-z0-9.-]+)"`)
	podWithUID   = regexp.MustCompile(`"(?P<pod>[a-z0-9.-]+)_(?P<namespace>[a-z0-9-]+)\(`)
)

// SandboxFailures returns those among the recent errors of a kubelet that runs.
func (v Service) SandboxFailures() (all []SandboxFailure) {
	if v.Down || !strings.Contains(v.Name, "kubelet") {
		return nil
	}

	for _, e := range v.Errors {
		if !sandboxError.MatchString(e.Text) {
			continue
		}
		for _, form := range []*regexp.Regexp{podAttribute, podWithUID} {
			if m := form.FindStringSubmatch(e.Text); m != nil {
				all = append(all, SandboxFailure{e, m[form.SubexpIndex("namespace")], m[form.SubexpIndex("pod")]})
				break
			}
		}
	}
	return all
}
