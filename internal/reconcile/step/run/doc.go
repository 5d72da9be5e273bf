// Package run has the step that starts, restarts or reloads components. It decides when that may happen, with one file for each
// component's preconditions and effects, and leaves the changes to package driver.
//
// # Static pods
//
// In the kubeadm flavour, kubeadm's phases write the manifests, upload the configuration, and deploy kube-proxy and
// CoreDNS. quorate writes the keys and certificates to kubeadm's paths first, and the phases use them. A kubelet of a
// new minor version recreates all static pods, so the step that restarts it stops them first, and is done only when
// they are serving again (versions.go).
package run
