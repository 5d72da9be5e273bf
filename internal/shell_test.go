package internal_test

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/shelltest"
	"quorate.dev/quorate/internal/util/testenv"
)

// shellLogic matches the start or the end of an if, a case or a loop. Either is enough, because literals may be concatenated.
var shellLogic = regexp.MustCompile(`(?m)(^\s*|\$\(|[;&|{'"]\s*)(if .*; then|(for|while|until) .*; do)(\s|$)|\bcase "?\$.* in\s|` +
	`(;|\n)\s*(fi|done|esac)\s*($|[;|&)<>'"]|2>)`)

// shellcheck cannot read Go literals, so they may hold only plain sequences of commands.
func TestShellLogicIsInFiles(t *testing.T) {
	for _, root := range []string{".", "../cmd"} {
		testenv.Check(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || isTest(path) {
				return err
			}
			literals, err := stringLiterals(path)
			for where, text := range literals {
				if logic := shellLogic.FindString(text); logic != "" {
					t.Errorf("%s:%s has a shell branch or loop (%q); move it to an embedded .sh file", path, where, logic)
				}
			}
			return err
		}))
	}
}

func TestShellLogicPattern(t *testing.T) {
	for text, want := range map[string]bool{
		"if [ -e x ]; then\n": true, "for p; do echo ": true, "sh -c 'while :; do ": true, `case "$1" in a) `: true,
		`); do kill "$p"; done`: true, "until x\ndo y\ndone\n": true, "; fi'": true,
		`rm -f "$1" || true`: false, "fix it; then apply again": false, "keep it; do not remove it": false, "done": false,
	} {
		if got := shellLogic.MatchString(text); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}

// Every script is checked: here, unless its package has a test that checks the assembled scripts.
func TestStandaloneScripts(t *testing.T) {
	testenv.Check(t, filepath.WalkDir(".", func(dir string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		for _, test := range testenv.Must(filepath.Glob(filepath.Join(dir, "*_test.go"))) {
			if strings.Contains(string(testenv.ReadFile(t, test)), "\tshelltest.Check(t") {
				return nil
			}
		}
		shelltest.CheckDir(t, dir)
		return nil
	}))
}
