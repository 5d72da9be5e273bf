// Package files collects and reads everything besides etcd's data that a restore onto new machines needs: the cluster's keys, its
// cluster file, and the manifests, units and configuration files of a control plane node.
//
// They are stored as a tar archive, which is FILE.keys.tar next to a snapshot. The shared keys have the paths that they have on a
// host. Everything else is below var/lib/quorate/backup, so that `tar -C / -xpf` starts no static pod and no empty etcd:
//
//	index.json          format version, the hosts with their units, and what could not be collected
//	cluster.yaml        the applied cluster file
//	kubeadm.yaml        kubeadm's ClusterConfiguration
//	attachments/NAME    files that the cluster file names
//	hosts/HOST/PATH     the files of a host
//
// An archive of an older quorate has only the keys.
package files
