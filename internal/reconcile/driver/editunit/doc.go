// Package editunit changes hand-written systemd units, and clones them for new hosts.
package editunit
