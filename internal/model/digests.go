package model

// Placeholders for a digest. None of them equals a real one.
const (
	Older     = "older"                // the process loaded files that have changed since
	Unstamped = "not ours"             // the process does not report which files it loaded
	Unwanted  = "present"              // it is installed, but not part of the desired state
	AsOnDisk  = "as it is on the disk" // the process was started with whatever was on disk
)
