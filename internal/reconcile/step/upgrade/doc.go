// Package upgrade has the steps that only upgrades need. Each component changes its version in the step that restarts it
// (run/versions.go).
package upgrade
