package model

// Installed is something that quorate has installed: settings or certificates on a host, or objects in the
// cluster. The zero value means not installed.
type Installed struct {
	Digest string // the digest of its inputs
	Valid  bool   // it works: settings are in effect, certificates are valid, pods are ready
}

// Valid returns something that is installed and working.
func Valid(digest string) Known[Installed] { return Is(Installed{digest, true}) }

// Invalid returns something that is installed but not working.
func Invalid(digest string) Known[Installed] { return Is(Installed{Digest: digest}) }

// NotInstalled returns something that is known to be absent.
func NotInstalled() Known[Installed] { return Is(Installed{}) }

// String formats the value for error messages.
func (i Installed) String() string {
	switch {
	case i.Digest == "":
		return "nothing"
	case !i.Valid:
		return i.Digest + " (not valid)"
	}
	return i.Digest
}
