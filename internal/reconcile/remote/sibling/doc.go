// Package sibling copies what a new host of an adopted cluster needs from a host with the same role: units, binaries, volumes and manual
// edits. In a restore onto new hosts, the backup takes the place of that host.
package sibling
