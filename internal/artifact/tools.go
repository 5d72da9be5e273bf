package artifact

import (
	"archive/tar"
	"context"
	"debug/elf"
	"fmt"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/localfile"
)

// tool is a binary from this machine's distribution that an image needs.
type tool struct {
	name string
	pkg  string // the Debian package that has it
}

// systemFile is a file on this machine, with its path in an image.
type systemFile struct {
	at, from string
	text     string // the content of a script, which has no such file
	sum      string
	size     int64
}

// linked returns an image's tools, plus the shared libraries and loader that they and its own binaries need, sorted by path and without
// duplicates.
func linked(ctx context.Context, img image, programs []File, arch string) ([]systemFile, error) {
	files := map[string]string{}
	for _, t := range img.tools {
		if arch != runtime.GOARCH {
			return nil, fmt.Errorf("it needs %s for %s, and this machine is %s; set artifacts.source: upstream to use the project's own image",
				t.name, arch, runtime.GOARCH)
		}
		at, err := lookTool(t.name)
		if err != nil {
			return nil, fmt.Errorf("it needs %s; install it (Debian, Ubuntu: apt-get install %s), or set artifacts.source: upstream", t.name, t.pkg)
		}
		files["/usr/sbin/"+t.name] = at
		if err := addLibraries(ctx, files, at); err != nil {
			return nil, err
		}
	}
	var out []systemFile
	if img.iptables {
		var err error
		if out, err = addProxyTools(ctx, files); err != nil {
			return nil, err
		}
	}
	for _, p := range programs {
		if err := addLibraries(ctx, files, p.Path); err != nil {
			return nil, err
		}
	}
	for at, from := range files {
		whole, err := filepath.EvalSymlinks(from)
		if err != nil {
			return nil, err
		}
		sum, size, err := localfile.Digest(whole)
		if err != nil {
			return nil, err
		}
		out = append(out, systemFile{at: at, from: whole, sum: sum, size: size})
	}
	slices.SortFunc(out, func(a, b systemFile) int { return strings.Compare(a.at, b.at) })
	return out, nil
}

// lookTool finds a binary, including in directories that are only in root's PATH.
func lookTool(name string) (string, error) {
	for _, dir := range []string{"/usr/sbin", "/sbin"} {
		if at, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return at, nil
		}
	}
	return exec.LookPath(name)
}

// addLibraries adds a binary's shared libraries and loader to files. A static binary has neither.
func addLibraries(ctx context.Context, files map[string]string, program string) error {
	loader, err := loaderOf(program)
	if err != nil || loader == "" {
		return err
	}
	files[loader] = loader
	return addDependencies(ctx, files, program)
}

// addDependencies adds the shared libraries that dynamically linked binaries or libraries need.
func addDependencies(ctx context.Context, files map[string]string, objects ...string) error {
	out, err := exec.CommandContext(ctx, "ldd", objects...).CombinedOutput()
	if strings.TrimSpace(string(out)) == "statically linked" { // it needs the loader alone
		return nil
	}
	var libs []string
	if err == nil {
		libs, err = libraries(string(out))
	}
	if err != nil {
		return fmt.Errorf("find the libraries of %s: ldd: %w: %s", strings.Join(objects, ", "), err, strings.TrimSpace(string(out)))
	}
	for _, l := range libs {
		files[l] = l
	}
	return nil
}

// loaderOf returns a binary's ELF interpreter, or "" for a static binary.
func loaderOf(program string) (string, error) {
	f, err := elf.Open(program)
	if err != nil {
		return "", fmt.Errorf("%s is not a Linux binary: %w", program, err)
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			text, err := io.ReadAll(p.Open())
			return strings.TrimRight(string(text), "\x00"), err
		}
	}
	return "", nil
}

// nftVersion returns the version of this machine's nft, or "" if it is unknown.
func nftVersion(ctx context.Context) string {
	at, err := lookTool("nft")
	if err != nil {
		return ""
	}
	out, _ := exec.CommandContext(ctx, at, "--version").Output()
	_, version, _ := strings.Cut(string(out), " v")
	version, _, _ = strings.Cut(version, " ")
	return version
}

// NFTOf returns the version of nft in a stored kube-proxy image that was built locally. It returns "" for the upstream image.
func (s *Store) NFTOf(image string) (string, error) {
	all, err := s.List()
	var newest Record
	for _, l := range all {
		if _, has := l.Record.Images[image]; has && l.Source != partSource && l.Record.Made.After(newest.Made) {
			newest = l.Record
		}
	}
	return newest.NFT, err
}

// libraries parses the output of ldd: lines of "NAME => PATH (ADDRESS)", and "PATH (ADDRESS)" for the loader.
func libraries(text string) ([]string, error) {
	var out []string
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		switch {
		case len(w) == 2 && path.IsAbs(w[0]):
			out = append(out, w[0])
		case len(w) == 4 && w[1] == "=>" && path.IsAbs(w[2]):
			out = append(out, w[2])
		case len(w) == 2 && strings.HasPrefix(w[0], "linux-"): // the vDSO
		case len(w) == 1 && strings.HasSuffix(w[0], ":"): // the heading for one of several files
		default:
			return nil, fmt.Errorf("ldd printed %q", strings.TrimSpace(line))
		}
	}
	return out, nil
}

func writeSystem(w *tar.Writer, files []systemFile) error {
	made := map[string]bool{}
	for _, f := range files {
		for d := range parents(path.Dir(f.at) + "/") {
			if made[d] {
				continue
			}
			made[d] = true
			if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: d, Mode: 0o755, ModTime: epoch}); err != nil {
				return err
			}
		}
		if err := f.write(w); err != nil {
			return err
		}
	}
	return nil
}

func (f systemFile) write(w *tar.Writer) error {
	if f.text == "" {
		return copyFrom(w, f.at[1:], f.from, f.size)
	}
	if err := w.WriteHeader(&tar.Header{Name: f.at[1:], Mode: 0o755, Size: int64(len(f.text)), ModTime: epoch}); err != nil {
		return err
	}
	_, err := io.WriteString(w, f.text)
	return err
}
