// Package recovery has the steps that recover etcd from a member's data or a snapshot, on the cluster's hosts or on new ones.
package recovery
