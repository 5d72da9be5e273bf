// Package e2e tests quorate from the outside: the binary as users run it, on lab hosts, with assertions on what other
// programs see (systemctl, etcdctl, kubectl, a TLS handshake). It needs root and systemd-nspawn. scenarios_test.go has
// the table of scenarios, and DEVELOPERS.md the make targets that run them.
//
// The quick tier asserts only what holds at any speed. It polls for what a cluster does by itself, with deadlines that
// only a broken cluster reaches, and checks what quorate reports as done exactly once.
//
// QUORATE_E2E_KUBERNETES selects the version of Kubernetes, QUORATE_SEED overrides the seed that is derived from the
// commit, and QUORATE_E2E_KEEP=1 leaves the labs of failed and interrupted scenarios running.
package e2e
