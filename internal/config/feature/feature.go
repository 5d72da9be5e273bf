// Package feature has the table of the operations and settings that quorate refuses for each kind of cluster and version. The error
// messages and the table in docs/limits.md both come from it.
//
// A refusal that depends on the state of the cluster, such as a missing CA key, belongs with the code that observes that state.
package feature

import (
	"fmt"

	"quorate.dev/quorate/internal/model"
)

// Feature is an operation or a setting that some kind of cluster does not support. Its value is its name in the manual.
type Feature string

// Kind is a kind of cluster or host. Kinds overlap: a cluster can be adopted, have the kubeadm flavour, and use an unmanaged etcd.
type Kind struct {
	Name     string // as in the manual
	includes func(model.Origins) bool
	Refuses  map[Feature]model.Problem // What is a format string
}

// Refusal returns why a cluster does not support the feature, or "" if it does. The feature's comment names the arguments, if any.
func (f Feature) Refusal(of model.Origins, args ...any) string { return f.Problem(of, args...).Error() }

// Problem is like Refusal, but keeps the fix separate.
func (f Feature) Problem(of model.Origins, args ...any) model.Problem {
	for _, kind := range Table {
		if message, refused := kind.Refuses[f]; refused && kind.includes(of) {
			message.What = fmt.Sprintf(message.What, args...)
			return message
		}
	}
	return model.Problem{}
}

// HostRefusal is like Refusal for an operation on one host, whose origin may differ from its cluster's.
func (f Feature) HostRefusal(of model.Origin, args ...any) string {
	return f.Refusal(model.AllOf(of), args...)
}
