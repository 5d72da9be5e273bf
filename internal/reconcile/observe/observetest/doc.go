// Package observetest provides fixtures for tests that need a goal or an observation.
package observetest
