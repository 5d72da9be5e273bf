package model

// Placeholders for a digest. None of them equals a real one.
const (
	Older     = "older"                // the process loaded files that have changed since
	Unstamped = "not ours"             // the process does not report which files it loaded
	Unwanted  = "present"              // it is installed, but not part of the desired state
	AsOnDisk  = "as it is on the disk" // the process was started with whatever was on disk

	olderKeys = "older-keys" // the process loaded keys that have changed since
	// The adopted configuration has a list of servers with other hosts than desired, or with an address that a host has left.
	ListsOtherHosts = "lists-other-hosts"
	ListsPrevious   = "lists-previous-address"
)
