// Package editunit changes hand-written systemd units, and clones them for new hosts. withFlags in flags.go has every flag that it edits.
package editunit
