// Package driver changes components on a host. Each goal.Method has a driver in a package of its own. Drivers do only I/O: they know
// nothing of plans, and share plain functions from package change instead of calling each other.
package driver
