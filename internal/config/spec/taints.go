package spec

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
)

// This file checks the taints that a kubelet registers its node with.

// taintList checks the value of --register-with-taints. The kubelet parses and then ignores a taint that ends in a minus sign.
func taintList(list string) Issue {
	if list == "" {
		return Issue{}
	}
	seen := map[[2]string]bool{}
	for one := range strings.SplitSeq(list, ",") {
		text, ignored := strings.CutSuffix(one, "-")
		pair, effect, hasEffect := strings.Cut(text, ":")
		key, value, hasValue := strings.Cut(pair, "=")
		if effect == "" && (!ignored || hasEffect || hasValue) {
			return mistake(one, "has no effect after a colon", "", "a taint such as key=value:NoSchedule")
		}
		if i := taint(key, value, effect); i.Problem != "" {
			return i
		}
		if id := [2]string{key, effect}; !ignored {
			if seen[id] {
				return mistake(key+":"+effect, "is given twice", "", "one taint for each key and effect")
			}
			seen[id] = true
		}
	}
	return Issue{}
}

func taint(key, value, effect string) Issue {
	var i Issue
	if len(content.IsLabelKey(key)) > 0 {
		i = mistake(key, "is not a taint key", "", "a key such as example.com/gpu")
	} else if len(content.IsLabelValue(value)) > 0 {
		i = mistake(value, "is not a taint value", "", "at most 63 letters, digits, dashes, underscores and dots")
	}
	return cmp.Or(i, among("taint effect", "NoSchedule", "PreferNoSchedule", "NoExecute")(effect))
}

func validateTaints(r *report, path string, taints []corev1.Taint) {
	for n, t := range taints {
		at := item(path, n)
		if i := taint(t.Key, t.Value, string(t.Effect)); i.Problem != "" && !r.wasUnread(at) {
			i.Path = at
			r.note(i)
		}
	}
}
