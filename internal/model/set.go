package model

import (
	"slices"
	"strings"
	"unique"
)

// Set is a set of names, comparable with ==. The zero value is empty. Names must not contain commas.
type Set[T ~string] struct {
	// joined holds the names, sorted so that equal sets compare equal. It is interned to keep a Set one word long, because plans copy
	// thousands of hosts.
	joined unique.Handle[string]
}

// HostSet is a set of hosts.
type HostSet = Set[HostID]

// SetOf returns a set of the names, without duplicates.
func SetOf[T ~string](members ...T) Set[T] {
	if len(members) == 0 {
		return Set[T]{}
	}
	sorted := slices.Clone(members)
	slices.Sort(sorted)
	var b strings.Builder
	for i, m := range slices.Compact(sorted) {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(string(m))
	}
	if b.Len() == 0 {
		return Set[T]{} // the only name was the empty string
	}
	return Set[T]{unique.Make(b.String())}
}

func (s Set[T]) text() string {
	if s.IsEmpty() {
		return ""
	}
	return s.joined.Value()
}

// Has reports whether the set contains a name.
func (s Set[T]) Has(name T) bool {
	for rest := s.text(); rest != ""; {
		var first string
		if first, rest, _ = strings.Cut(rest, ","); first == string(name) {
			return true
		}
	}
	return false
}

// Any reports whether the set contains any of the names.
func (s Set[T]) Any(names []T) bool { return slices.ContainsFunc(names, s.Has) }

// IsEmpty reports whether the set is empty.
func (s Set[T]) IsEmpty() bool { return s == Set[T]{} }

// List returns the names, sorted.
func (s Set[T]) List() []T {
	if s.IsEmpty() {
		return nil
	}
	var out []T
	for name := range strings.SplitSeq(s.text(), ",") {
		out = append(out, T(name))
	}
	return out
}

// With returns the set with more names.
func (s Set[T]) With(names ...T) Set[T] { return SetOf(append(s.List(), names...)...) }

// Without returns the set minus the names in other.
func (s Set[T]) Without(other Set[T]) Set[T] { return SetOf(slices.DeleteFunc(s.List(), other.Has)...) }

// String formats the set for messages.
func (s Set[T]) String() string { return strings.ReplaceAll(s.text(), ",", ", ") }

// Join is strings.Join for names.
func Join[T ~string](names []T, sep string) string {
	s := make([]string, len(names))
	for i, name := range names {
		s[i] = string(name)
	}
	return strings.Join(s, sep)
}

// Ordinal converts a bool to a number, so that true sorts after false.
func Ordinal(so bool) int {
	if so {
		return 1
	}
	return 0
}
