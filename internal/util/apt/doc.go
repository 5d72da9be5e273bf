// Package apt finds this machine's Debian mirror, and downloads packages from it without installing them.
package apt
