// Package remotetest has environments for the tests of steps and drivers.
package remotetest
