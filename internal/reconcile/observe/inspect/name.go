package inspect

import (
	"regexp"
	"strings"
)

// namedAs matches the last name on a line. kubeadm quotes all flags together. "--name x" may be an argument of docker run.
var namedAs = regexp.MustCompile(`.*--(hostname[-_]override(?:=|[ \t]+)|name=)["']?([^\s"'\\]*)`)

// memberName returns the host's name in the flags of its kubelet or etcd, or "" if there is none or systemd has to expand it.
func memberName(lines string) string {
	m := namedAs.FindStringSubmatch(comment.ReplaceAllString(lines, ""))
	switch {
	case m == nil || strings.ContainsAny(m[2], "$%"):
		return ""
	case m[1] == "name=":
		return m[2]
	}
	return strings.ToLower(m[2]) // as the kubelet does
}
