// Package fetch gathers what a cluster file refers to: binaries and images, which it downloads or builds into the artifact store, and
// secrets, manifests and patches, which it reads from this machine. It connects to no host of the cluster.
//
// A command takes only as much as it needs: Minimal to observe, Fetcher.Names to plan, and Fetcher.ForPlan to apply.
package fetch
