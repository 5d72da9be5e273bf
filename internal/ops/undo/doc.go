// Package undo recreates deleted objects through the API of a running cluster, and shows how an object changed.
//
// A Source yields the changes to etcd's keys. A first pass over it finds when the deletion began (find.go), and a second collects
// the objects as they were then (collect.go). A temporary API server decrypts and decodes them (decode.go). The plan compares them
// with the live cluster, and Apply creates what is missing. Nothing is ever deleted, and the cluster's etcd is never written to.
// What could repeat an action (hold.go, snapshots.go) or start without its data (claims.go) is left out.
//
// No state is kept between runs: an object that was created but not yet linked to its owners is recognized by its field manager.
package undo
