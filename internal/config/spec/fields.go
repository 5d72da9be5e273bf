package spec

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// field is one key of a struct, as encoding/json sees it.
type field struct {
	key      string
	index    []int
	optional bool
	reflect.StructField
}

// fieldsOf lists the keys of struct type t in order, with embedded structs flattened.
func fieldsOf(t reflect.Type) []field {
	var out []field
	for i := range t.NumField() {
		f := t.Field(i)
		key, rest, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && key == "" && f.Type.Kind() == reflect.Struct {
			for _, inner := range fieldsOf(f.Type) {
				inner.index = append([]int{i}, inner.index...)
				out = append(out, inner)
			}
			continue
		}
		if !f.IsExported() || key == "-" {
			continue
		}
		key = cmp.Or(key, f.Name)
		out = append(out, field{key: key, index: []int{i}, optional: strings.Contains(rest, "omitempty"), StructField: f})
	}
	return out
}

// set returns the values of a list tag: enum or keys.
func (f field) set(tag string) []string {
	if v := f.Tag.Get(tag); v != "" {
		return strings.Split(v, ",")
	}
	return nil
}

// tagged returns the values of a list tag on the named field of T.
func tagged[T any](name, tag string) []string {
	f, _ := reflect.TypeFor[T]().FieldByName(name)
	return field{StructField: f}.set(tag)
}

var unmarshaler = reflect.TypeFor[json.Unmarshaler]()

// decodesItself reports whether t implements json.Unmarshaler, as durations and quantities do.
func decodesItself(t reflect.Type) bool { return reflect.PointerTo(t).Implements(unmarshaler) }

// nearest returns the candidate that word is probably a misspelling of, or "".
func nearest(word string, candidates []string) string {
	best, least := "", max(2, len(word)/3)+1
	for _, c := range candidates {
		a, b := strings.ToLower(word), strings.ToLower(c)
		d := distance(a, b)
		if len(a) >= 3 && (strings.HasPrefix(b, a) || strings.HasPrefix(a, b) || strings.HasSuffix(b, a)) {
			d = min(d, 1)
		}
		if d < least && d < len(c) {
			best, least = c, d
		}
	}
	return best
}

// closest returns the n candidates most similar to word, closest first.
func closest(word string, candidates []string, n int) []string {
	out := slices.Clone(candidates)
	slices.SortStableFunc(out, func(a, b string) int {
		return cmp.Compare(distance(strings.ToLower(word), strings.ToLower(a)), distance(strings.ToLower(word), strings.ToLower(b)))
	})
	return out[:min(n, len(out))]
}

// distance returns the Levenshtein distance between a and b.
func distance(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return len(a) + len(b)
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := diagonal
			if a[i] != b[j] {
				change++
			}
			diagonal = row[j+1]
			row[j+1] = min(change, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

// homeOf returns the path where a misplaced key belongs, such as "spec.network" for podCIDR. Among several, it picks the one that shares
// the longest prefix with stands, the key's actual path.
func homeOf(homes map[string][]string, key, stands string) string {
	best, most := "", -1
	for _, home := range homes[key] {
		common := 0
		for common < min(len(home), len(stands)) && home[common] == stands[common] {
			common++
		}
		if common > most {
			best, most = home, common
		}
	}
	return best
}

// addHomes records the paths at which the keys of type t belong, outer keys first.
func addHomes(homes map[string][]string, t reflect.Type, path string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		if t.Kind() == reflect.Slice {
			path += "[]"
		}
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return
	}
	for _, f := range fieldsOf(t) {
		homes[f.key] = append(homes[f.key], path)
	}
	for _, f := range fieldsOf(t) {
		addHomes(homes, f.Type, child(path, f.key))
	}
}

func oneOf(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	last := len(words) - 1
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
