// Package agent implements the maintenance timer (quorate keep) that runs on a node. Each run renews the host's
// certificates, takes etcd snapshots, defragments the local member, and writes metrics and a report. A run starts from
// the state that it finds, so it can be killed at any point. If the cluster file asks for it, a run also uploads complete
// backups, and Record runs as a service that records and uploads the history of etcd.
//
// The agent never uses SSH, does not change configuration or etcd membership, and does not repair anything.
package agent
