package artifact

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"time"

	"quorate.dev/quorate/internal/util/localfile"
)

// Balancer is the name of the load balancer binary, which is built and shipped with quorate.
const Balancer = "quorate-lb"

// AgentBinary is the name of quorate's own binary, which hosts need for the maintenance timer.
const AgentBinary = "quorate"

// own returns the index key of quorate's own binaries.
func own(arch string) Key {
	return Key{Source: "quorate", Component: Balancer, Version: "own", Arch: arch}
}

// OwnName returns the name and digest of one of quorate's own binaries, without building or storing it. The digest is that of the binary
// installed with the running quorate, or else of the last one built, or "". unbuilt is the source tree that Own would build it from, or
// "" if it is installed.
func OwnName(s *Store, name, arch string) (f File, unbuilt string, err error) {
	at, err := ourProgram()
	if err != nil {
		return File{}, "", err
	}
	f.Name = name
	beside := installed(filepath.Dir(at), name, arch)
	switch f.SHA256, f.Size, err = localfile.Digest(beside); {
	case err == nil:
		if err := runsOnHosts(beside, arch); err != nil {
			return File{}, "", notForHosts(beside, name, err)
		}
		return f, "", nil
	case !errors.Is(err, fs.ErrNotExist):
		return File{}, "", fmt.Errorf("read %s: %w", beside, err)
	}
	tree := sourceTree(filepath.Dir(at))
	if tree == "" {
		return File{}, "", notBeside(beside, name, at)
	}
	built, err := s.readEntry(s.entryPath(own(arch)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return File{}, "", err
	}
	f.SHA256 = built.Files[name].SHA256
	return f, tree, nil
}

func ourProgram() (string, error) {
	at, err := os.Executable()
	if err == nil {
		at, err = filepath.EvalSymlinks(at)
	}
	if err != nil {
		return "", fmt.Errorf("find quorate's own directory: %w", err)
	}
	return at, nil
}

// notForHosts explains how to get a binary that runs on hosts: go install uses cgo whenever gcc is available.
func notForHosts(beside, name string, err error) error {
	return fmt.Errorf("%s: %w; next: put %s from a release there, or run make install in quorate's source tree",
		beside, err, name)
}

func notBeside(beside, name, at string) error {
	return fmt.Errorf("%s does not exist: it ships with quorate; next: put %s from the same release next to %s, or run make install",
		beside, name, at)
}

// Own adds one of quorate's own binaries for an architecture to the store. It uses the one installed with the running quorate, or else
// builds one if quorate runs in its source tree.
func Own(ctx context.Context, s *Store, name, arch string, progress func(Event)) (File, error) {
	at, err := ourProgram()
	if err != nil {
		return File{}, err
	}
	work, err := os.MkdirTemp(filepath.Join(s.root, "tmp"), name+"-*")
	if err != nil {
		return File{}, fmt.Errorf("add %s to the store: %w", name, err)
	}
	defer os.RemoveAll(work)
	beside, fresh, begun := installed(filepath.Dir(at), name, arch), filepath.Join(work, name), time.Now()
	switch err := copyFile(beside, fresh); {
	case err == nil:
		if err := runsOnHosts(fresh, arch); err != nil {
			return File{}, notForHosts(beside, name, err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return File{}, fmt.Errorf("add %s to the store: %w", name, err)
	default:
		tree := sourceTree(filepath.Dir(at))
		if tree == "" {
			return File{}, notBeside(beside, name, at)
		}
		teller(name, progress)("build", "./cmd/"+name, 0, 0)
		if err := buildOwn(ctx, tree, name, arch, fresh); err != nil {
			return File{}, err
		}
	}
	f, err := s.add(name, fresh)
	if err != nil {
		return File{}, err
	}
	return f, s.record(own(arch), time.Since(begun), origin{}, f)
}

// installed returns the path at which one of quorate's own binaries for hosts is installed, given quorate's directory. It tries the name
// in a release archive, the location that packages use for other architectures, and the plain name.
func installed(dir, name, arch string) string {
	if self, err := ourProgram(); err == nil && name == AgentBinary && runsOnHosts(self, arch) == nil {
		return self // even if it was renamed
	}
	for _, at := range []string{filepath.Join(dir, name+"-linux-"+arch), filepath.Join(dir, "..", "lib", "quorate", name+"-linux-"+arch)} {
		if _, err := os.Stat(at); err == nil {
			return at
		}
	}
	if plain := filepath.Join(dir, name); arch == runtime.GOARCH || runsOnHosts(plain, arch) == nil {
		return plain
	}
	return filepath.Join(dir, name+"-linux-"+arch)
}

// runsOnHosts returns an error unless a binary is statically linked and built for linux/arch.
func runsOnHosts(path, arch string) error {
	f, err := elf.Open(path)
	if err != nil {
		return fmt.Errorf("it is not a Linux binary: %w", err)
	}
	defer f.Close()
	if f.Machine != map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[arch] {
		return fmt.Errorf("it is built for %s, but the hosts are %s", f.Machine, arch)
	}
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			return errors.New("it is linked against libraries that a host may not have")
		}
	}
	return nil
}

var ourModule = regexp.MustCompile(`(?m)^module quorate\.dev/quorate$`)

// sourceTree returns the root of the quorate source tree that contains the directory program or the working directory, or "" if there is
// none.
func sourceTree(program string) string {
	starts := []string{program}
	if wd, err := os.Getwd(); err == nil {
		starts = append(starts, wd)
	}
	for _, dir := range starts {
		for {
			if text, err := os.ReadFile(filepath.Join(dir, "go.mod")); err == nil && ourModule.Match(text) {
				return dir
			}
			up := filepath.Dir(dir)
			if up == dir {
				break
			}
			dir = up
		}
	}
	return ""
}

func buildOwn(ctx context.Context, tree, name, arch, to string) error {
	goTool, err := exec.LookPath("go")
	if err != nil {
		return fmt.Errorf("%s was not found next to quorate, and Go is not available to build it from %s; next: "+
			"run make build there, or put go on the PATH", name, tree)
	}
	cmd := exec.CommandContext(ctx, goTool, "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", to, "./cmd/"+name)
	cmd.Dir = tree
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s in %s: %w\n%s", name, tree, err, out)
	}
	return nil
}

func copyFile(from, to string) error {
	r, err := os.Open(from)
	if err != nil {
		return err
	}
	defer r.Close()
	return writeFrom(to, r)
}
