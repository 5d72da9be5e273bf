// Package apply changes a cluster. It combines the engine with the safety checks: preflight checks of new hosts, pre-upgrade checks
// before each version, consent to an outage, the cluster lock, and the pod network check at the end. A Change can only be created by
// running the checks, and refuses to run if they blocked it, so no caller can skip them.
package apply
