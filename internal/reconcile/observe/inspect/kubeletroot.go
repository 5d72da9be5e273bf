package inspect

import (
	"regexp"
	"strings"

	"quorate.dev/quorate/internal/config/layout"
	"quorate.dev/quorate/internal/node/edit"
)

var (
	kubeadmFlags = regexp.MustCompile(`^\s*KUBELET_KUBEADM_ARGS=["'](.*)["']\s*$`)
	plainPath    = regexp.MustCompile(`^(/[\w.@:-]+)+$`)
)

// kubeletRoot returns the kubelet's root directory according to kubeadm's flags variable, or "" if no line sets that variable.
func kubeletRoot(lines string, at layout.Layout) string {
	values := cut(kubeadmFlags, lines)
	if len(values) == 0 || values[len(values)-1] == "" {
		return ""
	}
	flags := edit.ReadArguments(strings.Fields(values[len(values)-1]))
	if dir := strings.TrimSuffix(flags.One("root-dir"), "/"); plainPath.MatchString(dir) {
		return dir
	}
	return at.Kubelet.Root
}
