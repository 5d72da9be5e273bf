package model

// These stand where a digest would, and equal none.
const (
	Older     = "older"                // a process has read something else than lies on the disk
	Unstamped = "not ours"             // a process does not tell what it has read
	Unwanted  = "present"              // it is there, and nothing is wanted in its place
	AsOnDisk  = "as it is on the disk" // a process was started with whatever lay there
)
