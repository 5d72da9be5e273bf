package model

import "fmt"

// Known is an observed value, or the reason why there is none. The zero value
// is unknown; unknown is never "absent".
type Known[T comparable] struct {
	v        T
	known    bool
	changing bool
	why      string
}

// Is returns a known value.
func Is[T comparable](v T) Known[T] { return Known[T]{v: v, known: true} }

// Unknown returns an unknown value with a human-readable reason.
func Unknown[T comparable](why string) Known[T] { return Known[T]{why: why} }

// Changing returns a value that is unknown because a running step changes it.
func Changing[T comparable](why string) Known[T] { return Known[T]{changing: true, why: why} }

// IsChanging reports whether a running step changes the value.
func (k Known[T]) IsChanging() bool { return k.changing }

// Get returns the value and whether it is known.
func (k Known[T]) Get() (T, bool) { return k.v, k.known }

// Known reports whether there is a value.
func (k Known[T]) Known() bool { return k.known }

// Why returns the reason why the value is unknown, or the one added with Because.
func (k Known[T]) Why() string { return k.why }

// Is reports whether the value is known and equal to v.
func (k Known[T]) Is(v T) bool { return k.known && k.v == v }

// Not reports whether the value is known and differs from v.
func (k Known[T]) Not(v T) bool { return k.known && k.v != v }

// Or returns the value, or def when it is unknown.
func (k Known[T]) Or(def T) T {
	if k.known {
		return k.v
	}
	return def
}

// Same compares two values, ignoring the reason for an unknown one.
func Same[T comparable](a, b Known[T]) bool {
	return a.known == b.known && a.v == b.v
}

// String returns the value, or the reason why it is unknown.
func (k Known[T]) String() string {
	if !k.known {
		return "unknown (" + k.why + ")"
	}
	return fmt.Sprint(k.v)
}

// Because adds a reason to a known value: what is wrong with it.
func (k Known[T]) Because(why string) Known[T] {
	k.why = why
	return k
}
