// Command typecheck checks the types of the packages that its arguments select, which are those of go list. Unlike go vet, it compiles
// nothing, and skips the function bodies of libraries, so that another platform or build tag costs seconds.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if err := check(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	Module          struct{ Main bool }

	checked map[string]*types.Package // those that go list has named before, which include its dependencies
}

func check(args []string) error {
	list := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,Module"}, args...)...)
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}

	checked, positions := map[string]*types.Package{"unsafe": types.Unsafe}, token.NewFileSet()
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); {
		p := listed{checked: checked}
		if err := packages.Decode(&p); err != nil {
			return err
		}
		if generated := strings.HasSuffix(p.ImportPath, ".test"); generated || p.ImportPath == "unsafe" {
			continue
		}
		checked[p.ImportPath], err = p.check(positions)
		if err != nil {
			return err
		}
	}
	return nil
}

func (p listed) check(positions *token.FileSet) (*types.Package, error) {
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}

	var errs []error
	config := types.Config{Importer: p, IgnoreFuncBodies: !p.Module.Main, Error: func(err error) { errs = append(errs, err) }}
	pkg, _ := config.Check(p.ImportPath, positions, files, nil) // that error is the first in errs
	return pkg, errors.Join(errs...)
}

// Import implements types.Importer.
func (p listed) Import(path string) (*types.Package, error) {
	if pkg := p.checked[cmp.Or(p.ImportMap[path], path)]; pkg != nil {
		return pkg, nil
	}
	return nil, errors.New("go list has not named it")
}
