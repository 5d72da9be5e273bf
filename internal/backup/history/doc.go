// Package history records every change to etcd in segments, and rebuilds the data of any recorded moment from a base snapshot and
// those segments, without running etcd.
//
// Record runs on each etcd host. To go back, collect what hosts or a backup location hold into a Catalog, let Catalog.Choose find
// the revision for a Point, and write it to an ordinary snapshot file with Replay. Range.Changes and SnapshotChanges show how
// individual keys changed. docs/backup-reference.md describes the file format.
package history
