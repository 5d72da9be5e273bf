package spec

import (
	"reflect"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	kubelet "k8s.io/kubelet/config/v1beta1"

	"quorate.dev/quorate/internal/config/release"

	"go.yaml.in/yaml/v3"
)

// of returns the Go type of the patch's target.
func (p Patch) of() reflect.Type {
	switch p.Target {
	case PatchKubelet:
		return reflect.TypeFor[kubelet.KubeletConfiguration]()
	case PatchCoreDNS:
		return reflect.TypeFor[appsv1.Deployment]()
	}
	return reflect.TypeFor[corev1.Pod]()
}

// validate rejects changes to fields that quorate or kubeadm manages. top is the patch as written, and patched is the patch decoded
// into its target's type.
func (p Patch) validate(r *report, top *yaml.Node, patched any) {
	switch v := patched.(type) {
	case *corev1.Pod:
		validatePatchedPod(r, p, v)
	case *appsv1.Deployment:
		if v.Name != "" && v.Name != "coredns" || v.Namespace != "" && v.Namespace != "kube-system" || v.Spec.Selector != nil {
			r.note(Issue{Path: "metadata", Problem: "kubeadm manages the name, namespace and selector of CoreDNS", Next: "remove them"})
		}
	case *kubelet.KubeletConfiguration:
		var given map[string]any
		if top.Decode(&given) == nil {
			// A patch is read without the cluster's version, so only the oldest version's limits apply.
			validateFields(r, "", rulesOf("kubeletConfiguration", release.Fields("kubelet", release.OldestListed.String())), given)
			validateKubeletMaps(r, "", given)
			for _, path := range sorted(ownedFields["kubeletConfiguration"]) {
				if _, set := at(given, strings.Split(path, ".")); set {
					notYours(r, path, path)
				}
			}
		}
	}
}

// validatePointed is like judge for the path of a JSON patch operation.
func (p Patch) validatePointed(r *report, at string, words []string) {
	place := strings.Join(words, ".") + "."
	if p.Target == PatchCoreDNS {
		if strings.HasPrefix(place, "metadata.name") || strings.HasPrefix(place, "spec.selector.") || len(words) < 2 {
			r.note(Issue{Path: at, Problem: "kubeadm manages the name, namespace and selector of CoreDNS", Next: "patch other fields"})
		}
		return
	}
	for _, path := range sorted(ownedFields["kubeletConfiguration"]) {
		if strings.HasPrefix(place, path+".") || strings.HasPrefix(path+".", place) {
			notYours(r, at, path)
		}
	}
}

func notYours(r *report, at, field string) {
	r.note(Issue{Path: at, Problem: "quorate manages the field " + field + ": " + ownedFields["kubeletConfiguration"][field],
		Next: "remove it"})
}
