package spec

import (
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"k8s.io/apimachinery/pkg/api/validate/content"

	"quorate.dev/quorate/internal/config/layout"
)

// ownLabels are set by the kubelet, or by quorate from the roles.
var ownLabels = map[string]string{
	"kubernetes.io/hostname": "it comes from the host's name",
	"kubernetes.io/os":       "the kubelet sets it",
	"kubernetes.io/arch":     "the kubelet sets it",
	controlPlaneKey:          "it comes from the role control-plane",
}

// validateNode checks a host's node settings, including the name, labels and taints that the API server would reject.
func validateNode(r *report, path string, h Host) {
	isNode := slices.Contains(h.Roles, RoleControlPlane) || slices.Contains(h.Roles, RoleWorker)
	if isNode && len(h.Name) > content.LabelValueMaxLength && isSubdomain(h.Name) {
		r.bad(path+".name", "at most 63 characters", "a node with a name of %d characters cannot register: the name is also the value of the "+
			"label kubernetes.io/hostname", len(h.Name))
	}
	if !isNode && len(h.Roles) > 0 {
		for key, set := range map[string]bool{"labels": len(h.Labels) > 0, "taints": len(h.Taints) > 0, "kubelet": h.Kubelet != nil,
			"criSocket": h.CRISocket != ""} {
			if set {
				r.note(Issue{Path: path + "." + key, Problem: "only control plane and worker hosts are nodes", Next: "remove them"})
			}
		}
	}
	valid := func(at, expected, value string, check func(string) []string) {
		if wrong := check(value); len(wrong) > 0 {
			r.bad(at, expected, "%s is not valid: %s", shown(value), strings.Join(wrong, "; "))
		}
	}
	for _, key := range sorted(h.Labels) {
		at := child(path+".labels", key)
		if why, own := ownLabels[key]; own {
			r.note(Issue{Path: at, Problem: "this label is reserved: " + why, Next: "remove it"})
			continue
		}
		valid(at, "a label key, such as example.com/rack", key, content.IsLabelKey)
		valid(at, "a label value, such as r12", h.Labels[key], content.IsLabelValue)
	}
	if k := h.Kubelet; k != nil {
		validateArgs(r, path+".kubelet.extraArgs", "kubelet", k.ExtraArgs)
		if k.ResolvConf != "" && (!filepath.IsAbs(k.ResolvConf) || strings.ContainsFunc(k.ResolvConf, unicode.IsControl)) {
			r.bad(path+".kubelet.resolvConf", "an absolute path on the host", "%s is not valid", shown(k.ResolvConf))
		}
	}
	usual := layout.Systemd()
	if _, works := usual.WithRuntime(h.CRISocket); !works {
		r.bad(path+".criSocket", usual.Containerd.Endpoint()+", "+usual.WithCRIO().Containerd.Endpoint()+", or none",
			"%s is not supported: quorate works with containerd and CRI-O", shown(h.CRISocket))
	}
	seen := map[string]bool{}
	for i, t := range h.Taints {
		at := item(path+".taints", i)
		valid(at+".key", "a taint key, such as example.com/gpu", t.Key, content.IsLabelKey)
		valid(at+".value", "a taint value, such as yes", t.Value, content.IsLabelValue)
		if t.Key == controlPlaneKey {
			r.note(Issue{Path: at + ".key", Problem: "this taint is reserved: it is set on control plane nodes without the role worker",
				Next: "remove it"})
		}
		if seen[t.Key+":"+t.Effect] {
			r.note(Issue{Path: at, Problem: shown(t.Key) + " is given twice with this effect", Next: "remove one"})
		}
		seen[t.Key+":"+t.Effect] = true
	}
}

const controlPlaneKey = "node-role.kubernetes.io/control-plane"
