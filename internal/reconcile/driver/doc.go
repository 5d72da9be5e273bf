// Package driver changes components on a host.
package driver
