// Package internal_test checks repository-wide rules, such as which packages may import each other, which may print, and how wide a line
// may be. It tests no behavior.
package internal_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/scanner"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"quorate.dev/quorate/internal/util/testenv"
)

const module = "quorate.dev/quorate/"

// groups are the directories of internal/, from the bottom up. A package imports only from its own group and from those before it.
var groups = []string{"util", "model", "config", "lab", "lb", "node", "pki", "artifact", "client", "backup", "render", "agent",
	"reconcile", "check", "ops", "cli"}

// groupOf returns the group of a package or import path, or "" if the path is outside internal/.
func groupOf(path string) string {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(path, module), "internal/")
	if !ok || !strings.HasPrefix(path, module) {
		return ""
	}
	group, _, _ := strings.Cut(rest, "/")
	return group
}

// pure maps each package that does no I/O to the only packages of this module that it may import.
var pure = map[string][]string{"internal/model": nil, "internal/reconcile/plan": {"internal/model"}}

var reaching = regexp.MustCompile(`^(os|net|syscall|log|plugin|unsafe|time|io/ioutil|embed)(/|$)|\.`)

type pkg struct {
	ImportPath, Name, Dir, Doc string
	Imports, GoFiles           []string
	TestGoFiles, XTestGoFiles  []string
}

func (p pkg) name() string { return strings.TrimPrefix(p.ImportPath, module) }

func packages(t *testing.T) []pkg {
	t.Helper()
	all, err := listed()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// listed runs go list once for all tests.
var listed = sync.OnceValues(func() ([]pkg, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Name,Dir,Doc,Imports,GoFiles,TestGoFiles,XTestGoFiles", "./...")
	cmd.Dir = ".."
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	var all []pkg
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if len(p.GoFiles) > 0 {
			all = append(all, p)
		}
	}
})

func TestImportsPointDownwards(t *testing.T) {
	for _, p := range packages(t) {
		group := groupOf(p.ImportPath)
		if group == "" {
			continue // commands, tools and end-to-end tests are above all groups
		}
		own := slices.Index(groups, group)
		if own < 0 {
			t.Errorf("%s is in none of the groups %v", p.name(), groups)
		}
		only, isPure := pure[p.name()]
		for _, i := range p.Imports {
			to, ours := strings.CutPrefix(i, module)
			switch {
			case ours && slices.Index(groups, groupOf(i)) > own:
				t.Errorf("%s imports %s, whose group is above its own", p.name(), to)
			case isPure && ours && !slices.Contains(only, to):
				t.Errorf("%s imports %s; it may import %v", p.name(), to, only)
			case isPure && !ours && reaching.MatchString(i):
				t.Errorf("%s imports %s, which does I/O", p.name(), i)
			}
		}
	}
}

// A driver can be deleted without editing a step or another driver, and knows nothing of plans.
func TestDriversStandAlone(t *testing.T) {
	const drivers = module + "internal/reconcile/driver"
	planning := regexp.MustCompile(`/reconcile/(plan|step|engine)(/|$)`)
	for _, p := range packages(t) {
		for _, i := range p.Imports {
			if strings.HasPrefix(i, drivers+"/") && i != drivers+"/change" && p.ImportPath != drivers {
				t.Errorf("%s imports the driver %s; only package driver may", p.name(), i)
			}
			if strings.HasPrefix(p.ImportPath, drivers) && planning.MatchString(i) {
				t.Errorf("%s imports %s, but drivers do only I/O", p.name(), i)
			}
		}
	}
}

// TestLoadBalancerStandsAlone keeps quorate-lb small: it runs on every node.
func TestLoadBalancerStandsAlone(t *testing.T) {
	out := testenv.Output(t, exec.Command("go", "list", "-deps", module+"cmd/quorate-lb"))
	for dep := range strings.FieldsSeq(string(out)) {
		if group := groupOf(dep); group != "" && group != "lb" && group != "util" {
			t.Errorf("quorate-lb links %s", dep)
		}
	}
}

func TestArchitectureNamesEveryGroup(t *testing.T) {
	text := testenv.ReadFile(t, "../docs/architecture.md")
	for _, group := range groups {
		if !regexp.MustCompile(`\b` + group + `/`).Match(text) {
			t.Errorf("docs/architecture.md does not name %s/", group)
		}
		if _, err := os.Stat(group); err != nil {
			t.Error(err)
		}
	}
}

func TestPackagesSayWhatTheyAre(t *testing.T) {
	for _, p := range packages(t) {
		if p.Doc == "" {
			t.Errorf("%s has no package comment", p.name())
		}
	}
}

var prints = regexp.MustCompile(`\bfmt\.Print(f|ln)?\(|\bos\.Std(out|err)\b`)

func TestFiles(t *testing.T) {
	for _, p := range packages(t) {
		for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			text := testenv.ReadFile(t, filepath.Join(p.Dir, name))
			for _, line := range tooWide(text) {
				t.Errorf("%s/%s:%d is wider than %d columns", p.name(), name, line, widest)
			}
			if speaks := p.name() == "internal/cli" || p.Name == "main" || strings.HasPrefix(p.name(), "test/"); !speaks &&
				!strings.HasSuffix(name, "_test.go") {
				if at := prints.Find(text); at != nil {
					t.Errorf("%s/%s uses %s; only internal/cli prints", p.name(), name, at)
				}
			}
		}
	}
}

// widest is the maximum line width, in columns.
const widest = 140

// tooWide returns the numbers of the lines that are too wide. Raw strings are exempt: scripts, tables and manifests cannot be wrapped.
func tooWide(text []byte) (out []int) {
	set := token.NewFileSet()
	file := set.AddFile("", -1, len(text))
	var s scanner.Scanner
	s.Init(file, text, nil, scanner.ScanComments)
	raw := map[int]bool{}
	for {
		pos, tok, lit := s.Scan()
		if tok == token.EOF {
			break
		}
		if tok == token.STRING && strings.HasPrefix(lit, "`") {
			for line := range strings.Count(lit, "\n") + 1 {
				raw[file.Line(pos)+line] = true
			}
		}
	}
	for i, line := range bytes.Split(text, []byte("\n")) {
		if utf8.RuneCount(line) > widest && !raw[i+1] {
			out = append(out, i+1)
		}
	}
	return out
}

// Neither binary links a test helper.
func TestProgramsLinkNoTestTools(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"cmd/...").Output()
	if err != nil || !bytes.Contains(out, []byte(module+"internal/cli")) {
		t.Fatalf("%v: %s", err, out)
	}
	tools := regexp.MustCompile(`(?m)^.*(rogpeppe|docker/cli|logrus|quorate/.*test(env)?$).*$`)
	if linked := tools.FindAll(out, -1); linked != nil {
		t.Errorf("the programs link %s", linked)
	}
}
