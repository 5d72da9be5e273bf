package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/internal/config/spec"
	"quorate.dev/quorate/internal/model"
)

var (
	// advised matches a command that a message tells the user to run. Elsewhere, "quorate" is the subject of a sentence.
	advised = regexp.MustCompile("(?:^|`|\\b(?:[Rr]un|[Ss]ee|with|[Cc]heck|then|next:|fix:|run:) )quorate ([a-z][^`;,()\n]*)")
	// advisedFlag matches a flag that is recommended without its command.
	advisedFlag = regexp.MustCompile(`\b(?:[Pp]ass|(apply) with|(?:or|one|host|there) with)(?: a longer)? --([a-z-]+)`)
	flagWord    = regexp.MustCompile(`^--([a-z-]+)`)
)

// Every command that a message names exists, with the flags that the message gives it.
func TestAdvisedCommandsExist(t *testing.T) {
	root, checked := Command(), 0
	root.InitDefaultHelpCmd()
	eachMessage(t, func(file, text string) {
		for _, m := range advised.FindAllStringSubmatch(text, -1) {
			cmd, rest, _ := root.Find(strings.FieldsFunc(m[1], func(r rune) bool { return strings.ContainsRune(` .:"`, r) }))
			if cmd == root && strings.HasPrefix(m[0], "quorate") {
				continue // a sentence
			}
			checked++
			if cmd == root || !cmd.Runnable() && len(rest) > 0 {
				t.Errorf("%s: no such command: %s", file, m[0])
			}
			for _, word := range rest {
				if f := flagWord.FindStringSubmatch(word); f != nil && f[1] != "help" && cmd.Flag(f[1]) == nil {
					t.Errorf("%s: %s has no flag --%s: %s", file, cmd.CommandPath(), f[1], m[0])
				}
			}
		}
		for _, m := range advisedFlag.FindAllStringSubmatch(text, -1) {
			if cmd, _, _ := root.Find(strings.Fields(m[1])); !hasFlag(cmd, m[2]) {
				t.Errorf("%s: no such flag: %s", file, m[0])
			}
		}
	})
	if checked < 100 {
		t.Errorf("only %d commands were found in messages", checked)
	}
}

func hasFlag(cmd *cobra.Command, name string) bool {
	return cmd.Flag(name) != nil || slices.ContainsFunc(cmd.Commands(), func(sub *cobra.Command) bool { return hasFlag(sub, name) })
}

// eachMessage visits the strings in the source, with concatenations joined and calls that spell a command resolved.
func eachMessage(t *testing.T, visit func(file, text string)) {
	top := filepath.Dir(source)
	err := fs.WalkDir(os.DirFS(top), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(top, file), nil, 0)
		if err != nil {
			return err
		}
		joined := map[ast.Node]bool{}
		ast.Inspect(f, func(n ast.Node) bool {
			if e, is := n.(ast.Expr); is && !joined[n] {
				visit(file, textOf(e, joined))
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func textOf(e ast.Expr, joined map[ast.Node]bool) string {
	joined[e] = true
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.BinaryExpr:
		return textOf(e.X, joined) + textOf(e.Y, joined)
	case *ast.CallExpr:
		if name := strings.ToLower(types.ExprString(e.Fun)); (name == "command" || name == "r.command") && len(e.Args) > 0 {
			return "`quorate " + textOf(e.Args[len(e.Args)-1], joined)
		}
	}
	return "X"
}

// The addresses and flags that messages recommend are usable.
func TestOffersWhatThereIs(t *testing.T) {
	file, _, err := spec.Parse("c.yaml", []byte(fourHosts))
	if err != nil {
		t.Fatal(err)
	}
	if at := anAPIServer(file, []model.HostID{"cp3"}); at != "192.0.2.13" {
		t.Errorf("only cp3 answers, and a host is to join by %s", at)
	}
	file.Spec.ControlPlaneEndpoint, file.Spec.Adopted = "", &spec.Adopted{Ports: map[string]string{"apiServer": "7443"}}
	if at := file.Endpoint(); at != "192.0.2.11:7443" {
		t.Errorf("the API is said to be at %s", at)
	}
	cmd := &cobra.Command{}
	cmd.SetContext(t.Context())
	cmd.SetIn(strings.NewReader(""))
	cmd.SetErr(t.Output())
	if _, err := ask(cmd, "Accept it?"); err == nil || strings.Contains(err.Error(), "--yes") {
		t.Errorf("a command without --yes: %v", err)
	}
}
