// Package unit changes the systemd units that quorate renders. It also starts and upgrades those for which there is nothing to render: a
// host's own container runtime, and the kubelet of an adopted kubeadm node.
package unit
