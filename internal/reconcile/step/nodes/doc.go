// Package nodes has the steps that configure and drain nodes, and that remove a host from the cluster and clean it up.
package nodes
