// Package backup reads the backups of a cluster, from a location or from its hosts, and rebuilds a snapshot and its keys from them.
//
// Nothing in a location is trusted until its signature is: a trusted CA vouches for the keys, and the keys name the etcd CA that
// vouches for snapshots and segments.
package backup
