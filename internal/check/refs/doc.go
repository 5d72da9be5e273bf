// Package refs finds leftover references to removed hosts: in files on the hosts and on the operator's machine, in the
// etcd member list, and in Kubernetes objects. It is read-only, and extracts only names and addresses from files.
package refs
