package artifact

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
	"quorate.dev/quorate/internal/util/localfile"
)

// compile builds targets that have the same tags in one run. It first lists their dependencies, which downloads the modules and gives the
// total for progress reports.
func compile(ctx context.Context, g golang, targets []target, tags string, flags []string, out string, fetching func(string),
	tell telling) error {
	pkgs := lists.Map(targets, func(t target) string { return t.pkg })
	deps, err := g.run(ctx, fetching, append([]string{"list", "-deps", tags}, pkgs...)...)
	if err != nil {
		return err
	}
	total, n := strings.Count(string(deps), "\n"), 0
	pkg := regexp.MustCompile(`^[\w.~/-]+$`)
	building := func(line string) {
		if pkg.MatchString(line) {
			n++
			tell("build", line, n, total)
		}
	}
	tell("build", "", 0, total)
	bin := filepath.Join(out, "bin")
	args := slices.Concat([]string{"build", "-v", "-trimpath", "-buildvcs=false", tags, "-o", bin + "/"}, flags, pkgs)
	if _, err := g.run(ctx, building, args...); err != nil {
		return err
	}
	for _, t := range targets {
		if err := os.Rename(filepath.Join(bin, execName(t)), filepath.Join(out, t.name)); err != nil {
			return fmt.Errorf("take %s from the build: %w", t.name, err)
		}
	}
	return nil
}

// execName returns the name that go build gives a binary: the last element of its package path that is not a major version.
func execName(t target) string {
	if t.pkg == "." {
		return t.name // a generated module is named after its binary
	}
	base := path.Base(t.pkg)
	if regexp.MustCompile(`^v\d+$`).MatchString(base) {
		base = path.Base(path.Dir(t.pkg))
	}
	return base
}

// byTags groups targets that can be compiled together.
func byTags(targets []target) [][]target {
	var out [][]target
next:
	for _, t := range targets {
		for i := range out {
			if out[i][0].tags == t.tags {
				out[i] = append(out[i], t)
				continue next
			}
		}
		out = append(out, []target{t})
	}
	return out
}

// writeModule writes go.mod, and main.go if the recipe has its own source.
func writeModule(dir string, r recipe, version string, mods []module) error {
	upstream, err := readGoMods(mods)
	if err != nil {
		return err
	}
	data, err := goMod(r, version, upstream)
	if err != nil {
		return fmt.Errorf("generate go.mod: %w", err)
	}
	if err := localfile.Replace(filepath.Join(dir, "go.mod"), data, 0o600); err != nil {
		return err
	}
	if r.source == "" {
		return nil
	}
	return localfile.Replace(filepath.Join(dir, "main.go"), []byte(r.source), 0o600)
}

// compilerFlags speed up the build. Debug information is stripped anyway, and binaries whose speed does not matter are built without
// inlining in their largest libraries.
func compilerFlags(k Key) []string {
	flags := []string{"-gcflags=all=-dwarf=false"}
	if k.Component == "crictl" || strings.HasSuffix(k.Version, labDNS) {
		flags = append(flags, "-gcflags=k8s.io/...=-dwarf=false -l", "-gcflags=github.com/...=-dwarf=false -l")
	}
	return flags
}
