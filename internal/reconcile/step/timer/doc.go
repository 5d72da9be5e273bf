// Package timer has the steps that install and remove the maintenance timer and the history recorder.
package timer
