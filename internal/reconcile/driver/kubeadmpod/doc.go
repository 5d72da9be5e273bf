// Package kubeadmpod changes the static pods of a cluster that quorate has created with kubeadm.
package kubeadmpod
