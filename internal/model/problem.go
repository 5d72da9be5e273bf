package model

import (
	"errors"
	"fmt"
)

// Problem is something that the operator must resolve before a change. The zero value is none. What and Fix are only for display.
type Problem struct {
	Check string // the check of doctor that reports the same problem, if there is one
	What  string
	Fix   string
}

// The checks whose findings can also block a plan.
const (
	ClockCheck     = "clock"
	DropInCheck    = "drop-in"
	EtcdCheck      = "etcd"
	FilesCheck     = "files"
	ManifestCheck  = "manifest"
	MovedCheck     = "moved"
	NodeFilesCheck = "node-files"
	SwapCheck      = "swap"
	WebhookCheck   = "webhook"

	// ConflictCheck marks a problem that repeats Cluster.Conflict.
	ConflictCheck = "conflict"
	// ObstacleCheck marks a problem that repeats a host's Obstacle or LeftOut.
	ObstacleCheck = "obstacle"
)

// Problemf returns a problem with a formatted description.
func Problemf(format string, args ...any) Problem { return Problem{What: fmt.Sprintf(format, args...)} }

// WithFix returns the problem with a formatted fix.
func (p Problem) WithFix(format string, args ...any) Problem {
	p.Fix = fmt.Sprintf(format, args...)
	return p
}

// ReportedBy returns the problem with the check that also reports it.
func (p Problem) ReportedBy(check string) Problem {
	p.Check = check
	return p
}

// Exists reports whether there is a problem.
func (p Problem) Exists() bool { return p != Problem{} }

func (p Problem) Error() string {
	if p.Fix == "" {
		return p.What
	}
	return p.What + "; " + p.Fix
}

// ProblemOf returns the problem that an error is or wraps. Any other error becomes a problem without a separate fix.
func ProblemOf(err error) Problem {
	if p, ok := errors.AsType[Problem](err); ok {
		return p
	}
	return Problem{What: err.Error()}
}
