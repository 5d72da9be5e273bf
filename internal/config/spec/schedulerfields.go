package spec

import (
	"reflect"

	scheduler "k8s.io/kube-scheduler/config/v1"

	"quorate.dev/quorate/internal/config/release"
)

// refuseLaterSchedulerFields refuses the fields that the library has and the cluster's scheduler, which reads its file strictly, lacks.
func refuseLaterSchedulerFields(r *report, given map[string]any) {
	version := r.versionOf("kube-scheduler")
	isInvalid := release.Minor(version) == 0
	if isInvalid || release.TooNew(version) {
		return
	}

	listed := version
	if !release.OldestListed.In(version) {
		listed = release.OldestListed.String() // an older scheduler lacks at least the fields that this one lacks
	}
	fields := release.Fields("kube-scheduler", listed)
	root := reflect.TypeFor[scheduler.KubeSchedulerConfiguration]()

	// The value is at path in the cluster file, and at name in fields, which has [] in place of each index.
	var check func(value any, t reflect.Type, path, name string)
	check = func(value any, t reflect.Type, path, name string) {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if elements, isList := value.([]any); isList && t.Kind() == reflect.Slice {
			for i, element := range elements {
				check(element, t.Elem(), item(path, i), name+"[]")
			}
		}

		object, isObject := value.(map[string]any)
		isSchedulerStruct := t.Kind() == reflect.Struct && t.PkgPath() == root.PkgPath()
		if !isObject || !isSchedulerStruct {
			return
		}
		for _, f := range fieldsOf(t) {
			inner, isSet := object[f.key]
			isEmbedded := len(f.index) > 1 // declared by another package, and so not listed
			if !isSet || isEmbedded {
				continue
			}
			if fields[child(name, f.key)].Type == "" {
				r.note(Issue{Path: child(path, f.key), Next: "remove it",
					Problem: "kube-scheduler " + release.Series(version) + " does not start with this field: only later versions have it"})
				continue
			}
			check(inner, f.Type, child(path, f.key), child(name, f.key))
		}
	}
	check(given, root, "spec.kubeSchedulerConfiguration", "")
}
