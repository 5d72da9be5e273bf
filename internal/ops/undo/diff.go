package undo

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/util/lists"
)

// Field is a field that changed.
type Field struct {
	Path   string `json:"path"`
	Change string `json:"change"` // added, removed or changed
	// Old and New are JSON. They are omitted for Secrets, and for values that are long.
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`

	keys []string // up to the first list
}

func (f Field) String() string {
	switch {
	case f.Old != "" && f.New != "":
		return fmt.Sprintf("%s: %s -> %s", f.Path, f.Old, f.New)
	case f.Change == "added" && f.New != "":
		return fmt.Sprintf("%s: added %s", f.Path, f.New)
	}
	return f.Path + ": " + f.Change
}

// bookkeeping are the fields that the API server changes with every write.
var bookkeeping = []string{"metadata.resourceVersion", "metadata.generation", "metadata.managedFields"}

// diff returns the fields below a path that differ. A path consists of keys, and of indexes in brackets.
func diff(path []string, before, now any, secret bool) (all []Field) {
	name := strings.ReplaceAll(strings.Join(path, "."), ".[", "[")
	if reflect.DeepEqual(before, now) || slices.Contains(bookkeeping, name) {
		return nil
	}
	oldMap, wasMap := before.(map[string]any)
	newMap, isMap := now.(map[string]any)
	oldList, _ := before.([]any)
	newList, _ := now.([]any)
	switch {
	case (wasMap || before == nil) && (isMap || now == nil) && len(oldMap)+len(newMap) > 0:
		for _, key := range lists.Set(slices.AppendSeq(slices.Collect(maps.Keys(oldMap)), maps.Keys(newMap))) {
			all = append(all, diff(append(slices.Clip(path), key), oldMap[key], newMap[key], secret)...)
		}
		return all
	case len(oldList) > 0 && len(oldList) == len(newList):
		for n := range oldList {
			all = append(all, diff(append(slices.Clip(path), fmt.Sprintf("[%d]", n)), oldList[n], newList[n], secret)...)
		}
		return all
	}
	f := Field{Path: name, Change: "changed", keys: path}
	if list := slices.IndexFunc(path, func(key string) bool { return strings.HasPrefix(key, "[") }); list >= 0 {
		f.keys = path[:list]
	}
	if before == nil {
		f.Change = "added"
	} else if now == nil {
		f.Change = "removed"
	}
	if !secret {
		f.Old, f.New = brief(before), brief(now)
	}
	return []Field{f}
}

func brief(value any) string {
	if text, err := json.Marshal(value); value != nil && err == nil && len(text) <= 80 {
		return string(text)
	}
	return ""
}

// writers returns the field managers that made a change: those whose entry is new, later or larger. An entry's time has only
// seconds, so if there are none, it returns the sole manager of the changed fields.
func writers(before, now *object, changed []Field) (names []string) {
	var owners []string
	for _, m := range now.GetManagedFields() {
		was, existed := lists.Find(before.GetManagedFields(), func(old metav1.ManagedFieldsEntry) bool { return sameManager(old, m) })
		if !existed || !was.Time.Equal(m.Time) || len(fieldsOf(m)) > len(fieldsOf(was)) {
			names = lists.Add(names, m.Manager)
		}
		var owned map[string]any
		if json.Unmarshal(fieldsOf(m), &owned) == nil && slices.ContainsFunc(changed, func(f Field) bool {
			return field(owned, lists.Map(f.keys, func(key string) string { return "f:" + key })...) != nil
		}) {
			owners = lists.Add(owners, m.Manager)
		}
	}
	switch {
	case isUnfinished(before) && !isUnfinished(now): // the entries were replaced
		return []string{unfinished}
	case len(names) == 0 && len(owners) == 1:
		return owners
	}
	return names
}

func fieldsOf(m metav1.ManagedFieldsEntry) []byte {
	if m.FieldsV1 == nil {
		return nil
	}
	return m.FieldsV1.GetRawBytes()
}
