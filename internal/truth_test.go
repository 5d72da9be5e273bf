package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/util/testenv"
)

// A host that could not be queried is not known to be down. testdata/faults.txt lists every way in which a query can fail, and the tests
// of package cli run the commands against each. testdata/conclusions.txt lists every message that calls something lost or down, or gives
// costly advice, with what must have been observed first.

// failing are the functions that take the reason why something is unknown.
var failing = []string{"Errorf", "New", "unreachable", "lost", "endless", "Unknown"}

// changing are the files of package host that modify a host and do not query it.
var changing = []string{"node/host/write.go", "node/host/upload.go", "node/host/unit.go"}

func TestEveryFaultHasItsPlace(t *testing.T) {
	table, found := tableOf(t, "faults.txt"), map[string]bool{}
	for _, dir := range []string{"node/host", "reconcile/observe", "reconcile/observe/inspect", "reconcile/observe/collect"} {
		for _, p := range sources(t, dir) {
			if slices.Contains(changing, filepath.ToSlash(p)) {
				continue
			}
			for _, text := range reasons(t, p) {
				found[text] = true
				if table[text] == "" {
					t.Errorf("%s: %q is a new reason why something is not known: give it a place in internal/testdata/faults.txt", p, text)
				}
			}
		}
	}
	gone(t, "faults.txt", table, found)
}

// concludes matches a message that calls something lost, or advises the user to give it up.
var concludes = regexp.MustCompile(`(?i)has no quorum|lost (its )?quorum|is down\b|\bDOWN\b|no (API server|etcd member) (answers|responds)|` +
	`does not serve|not serving|reaches no API server|cannot reach (an|any) API server|etcd recover\b|out of the file|` +
	`(remove|delete) (it|them|hosts|the host|%s) from the (cluster )?file|quorate forget|stop it first`)

func TestEveryConclusionHasItsPlace(t *testing.T) {
	table, found := tableOf(t, "conclusions.txt"), map[string]bool{}
	for _, dir := range []string{"cli", "ops/adopt", "ops/etcdadmin", "ops/recovery", "ops/status", "ops/apply", "ops/rotate",
		"client/etcd/defrag", "check/preflight", "check/upgrade",
		"reconcile/engine", "reconcile/observe", "reconcile/observe/inspect", "reconcile/observe/collect", "reconcile/plan",
		"reconcile/step", "reconcile/step/precond"} {
		for _, p := range sources(t, dir) {
			texts, err := stringLiterals(p)
			if err != nil {
				t.Fatal(err)
			}
			for _, text := range texts {
				text = strings.Join(strings.Fields(text), " ")
				if !concludes.MatchString(text) || len(text) > 200 { // a help text
					continue
				}
				found[text] = true
				if table[text] == "" {
					t.Errorf("%s: %q concludes something: say in internal/testdata/conclusions.txt what must have been seen", p, text)
				}
			}
		}
	}
	gone(t, "conclusions.txt", table, found)
}

func gone(t *testing.T, name string, table map[string]string, found map[string]bool) {
	t.Helper()
	for text := range table {
		if !found[text] {
			t.Errorf("testdata/%s: nobody says %q any more", name, text)
		}
	}
	if len(found) < 30 {
		t.Errorf("only %d texts were found: the search does not find the source", len(found))
	}
}

// tableOf reads a file in testdata whose lines have a kind, a colon and a quoted text.
func tableOf(t *testing.T, name string) map[string]string {
	t.Helper()
	b := testenv.ReadFile(t, filepath.Join("testdata", name))
	out := map[string]string{}
	for l := range strings.Lines(string(b)) {
		if l = strings.TrimSpace(l); l == "" || l[0] == '#' {
			continue
		}
		kind, quoted, _ := strings.Cut(l, ": ")
		text, err := strconv.Unquote(quoted)
		if err != nil || kind == "" {
			t.Errorf("testdata/%s: %s: want KIND: \"TEXT\"", name, l)
		}
		out[text] = kind
	}
	return out
}

func sources(t *testing.T, dir string) []string {
	t.Helper()
	all, err := filepath.Glob(dir + "/*.go")
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(all, func(p string) bool { return strings.HasSuffix(p, "_test.go") })
}

// reasons returns the messages that a file passes to the failing functions, except for those that only wrap another error.
func reasons(t *testing.T, p string) (out []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), p, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		call, ok := n.(*ast.CallExpr)
		if !ok || !slices.Contains(failing, called(call.Fun)) {
			return true
		}
		for _, arg := range call.Args {
			if b, ok := arg.(*ast.BinaryExpr); ok { // a concatenation
				for x, more := b.X.(*ast.BinaryExpr); more; x, more = b.X.(*ast.BinaryExpr) {
					b = x
				}
				arg = b.X
			}
			l, ok := arg.(*ast.BasicLit)
			if !ok || l.Kind != token.STRING {
				continue
			}
			if text, err := strconv.Unquote(l.Value); err == nil && strings.ContainsFunc(verbs.ReplaceAllString(text, ""), letter) {
				out = append(out, text)
			}
			break
		}
		return true
	})
	return out
}

var verbs = regexp.MustCompile(`%[a-z]`)

func letter(r rune) bool { return r >= 'a' && r <= 'z' }

// called returns a function's name, without its package and type arguments.
func called(f ast.Expr) string {
	switch f := f.(type) {
	case *ast.IndexExpr:
		return called(f.X)
	case *ast.SelectorExpr:
		return f.Sel.Name
	case *ast.Ident:
		return f.Name
	}
	return ""
}
