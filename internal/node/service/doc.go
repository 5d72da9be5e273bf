// Package service defines how a component runs on a host: as a systemd unit or as a static pod. A [Kind] provides the
// shell code to start, restart, stop, inspect and diagnose a component, and parses the output into a [State]. Package
// component defines what the component is.
//
// # Detecting pending restarts
//
// Each unit sets QUORATE_CONFIG to a digest of the unit and of all files that it reads. The environment of the running
// process therefore shows which configuration it loaded, and a restart is due when that digest differs from the desired
// one. nginx reloads instead, and serves its digest on its health port. The digest identifies the binary by version, so
// another build of the same version is not a change. Files that are read only on first start, such as etcd's initial
// member list, are excluded. The digest is wrong if a file was replaced before the process started
// ([Service.StartedWithAltered]).
//
// A process without a digest is compared by its command line, and by the ctime of its files against its start time
// ([Service.HasRead]). If that is inconclusive, it is not restarted.
//
// # Static pods
//
// A static pod needs the container runtime, its images and the kubelet first. Its manifest is replaced atomically, and
// the backup is stored in another directory, because a copy next to it would start a second pod. Its version is that of
// the running image if containerd reports it, and otherwise that of the manifest.
//
// For manifests that kubeadm generates, [Made] specifies what is compared: the image and the flags. Flags that the
// cluster file determines must match, flags that kubeadm sets itself may have any value, and any other flag is drift.
// quorate thus knows kubeadm's flag names, but duplicates none of its templates.
//
// # Service users
//
// /etc/kubernetes is owned by root, so a service with its own user reads copies (Service.Copies). A copy is up to date
// if it equals its original and has the right owner and mode. Steps that write an original also refresh its copies
// ([MakeCopies]).
package service
