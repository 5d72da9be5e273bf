package version

import (
	"fmt"
	"runtime"
)

// Set at build time with -ldflags -X; see the Makefile and hack/release.
var (
	Version = "dev" // such as v1.2.3, or the output of git describe
	Commit  = ""    // in full
	Date    = ""    // of the commit, RFC 3339 in UTC
)

// Info describes a build.
type Info struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Date     string `json:"date,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// Current returns the running build.
func Current() Info {
	return Info{Version: Version, Commit: Commit, Date: Date, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
}

// String describes the build in one line, without the binary's name.
func (i Info) String() string {
	if i.Commit == "" {
		return fmt.Sprintf("%s (%s, %s)", i.Version, i.Go, i.Platform)
	}
	return fmt.Sprintf("%s (commit %.12s, %s, %s, %s)", i.Version, i.Commit, i.Date, i.Go, i.Platform)
}
