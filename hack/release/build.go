package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// build is a release being built.
type build struct {
	source
	dist    string // the directory of release files
	share   string // man pages and completions, as below /usr/share
	modules []dependency

	signingKey string // the file of an SSH key, or ""
}

// program is one binary for one platform.
type program struct{ name, os, arch string }

// file returns the binary's file name in a release.
func (p program) file() string { return p.name + "-" + p.os + "-" + p.arch }

// programs are all binaries in a release. quorate-lb runs only on Linux.
var programs = []program{
	{"quorate", "linux", "amd64"}, {"quorate-lb", "linux", "amd64"},
	{"quorate", "linux", "arm64"}, {"quorate-lb", "linux", "arm64"},
	{"quorate", "darwin", "arm64"},
}

// settings repeat Go's defaults, so that neither the builder's environment nor `go env -w` changes the output. Debug information
// is stripped anyway.
func settings(more ...string) []string {
	return slices.Concat(os.Environ(), []string{"CGO_ENABLED=0", "GOFLAGS=-mod=readonly -gcflags=all=-dwarf=false", "GOAMD64=v1",
		"GOARM64=v8.0", "GOFIPS140=off", "GOEXPERIMENT=", "GOWORK=off"}, more)
}

// binaries builds static binaries, without the build path or git state.
func (b *build) binaries() error {
	const stamp = "quorate.dev/quorate/internal/util/version."
	flags := fmt.Sprintf("-s -w -X %sVersion=%s -X %sCommit=%s -X %sDate=%s", stamp, b.version, stamp, b.commit, stamp,
		b.date())
	for _, p := range programs {
		cmd := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags", flags,
			"-o", filepath.Join(b.dist, p.file()), "./cmd/"+p.name)
		cmd.Dir, cmd.Env = b.dir, settings("GOOS="+p.os, "GOARCH="+p.arch)
		fmt.Println("build", p.file())
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", p.file(), err, out)
		}
	}
	return nil
}

// placed is a file of the release and where it is installed.
type placed struct {
	from, to string
	mode     fs.FileMode
}

// installed returns the binaries of a package or image, including those for cluster hosts of the other architecture.
func (b *build) installed(arch string) (all []placed) {
	for _, p := range programs {
		to := "/usr/lib/quorate/" + p.file()
		if p.arch == arch {
			to = "/usr/bin/" + p.name
		}
		if p.os == "linux" {
			all = append(all, placed{filepath.Join(b.dist, p.file()), to, 0o755})
		}
	}
	return all
}

// legal returns the licence files that are installed with the binaries.
func (b *build) legal() []placed {
	const doc = "/usr/share/doc/quorate/"
	return []placed{{filepath.Join(b.dir, "LICENSE"), doc + "copyright", 0o644},
		{filepath.Join(b.dist, licensesFile), doc + licensesFile, 0o644},
		{filepath.Join(b.dist, sbomFile), doc + sbomFile, 0o644}}
}
