// Package upgrade runs the preflight checks for a Kubernetes upgrade, and reports all findings at once, each with a
// fix and with the first minor version that it affects. The route lists them in that order.
//
// It is read-only. A check that cannot run produces a warning and does not block. The order of an upgrade and the
// preconditions of its steps are defined in package step.
package upgrade
