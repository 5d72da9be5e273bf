// Package coverage works out which files a scenario exercises. Go's coverage counters show the statements that ran. The declarations
// and embedded scripts that those statements name have no counters, so they are found in the source.
package coverage

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"strings"

	"quorate.dev/quorate/internal/util/lists"
)

const module = "quorate.dev/quorate/"

// name is a package-level name, or that of a method after a dot.
type name struct{ dir, name string }

// use is a name in the source.
type use struct {
	name
	line int
}

// declaration is code that has no counters: a type, a constant, a variable, or a function in a test.
type declaration struct {
	Block
	embeds []string
}

// Index holds the declarations of a source tree, and the names that each file uses. It does not resolve types or scopes, so it may
// find too many files.
type Index struct {
	declared map[name][]declaration
	uses     map[string][]use
	rows     map[string]Block // the elements of the table of scenarios, by name
}

// The scenarios, and their table.
const (
	suite = "test/e2e"
	table = suite + "/scenarios_test.go"
)

// NewIndex parses quorate and its scenarios.
func NewIndex(tree fs.FS) (*Index, error) {
	x := &Index{declared: map[name][]declaration{}, uses: map[string][]use{}, rows: map[string]Block{}}
	for _, root := range []string{"internal", suite} {
		err := fs.WalkDir(tree, root, func(file string, _ fs.DirEntry, err error) error {
			unitTest := strings.HasSuffix(file, "_test.go") && path.Dir(file) != suite
			if err != nil || path.Ext(file) != ".go" || unitTest {
				return err
			}
			return x.add(tree, file)
		})
		if err != nil {
			return nil, err
		}
	}
	return x, nil
}

func (x *Index) add(tree fs.FS, file string) error {
	text, err := fs.ReadFile(tree, file)
	if err != nil {
		return err
	}
	positions := token.NewFileSet()
	parsed, err := parser.ParseFile(positions, file, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	span := func(n ast.Node) Block {
		return Block{File: file, First: positions.Position(n.Pos()).Line, Last: positions.Position(n.End()).Line}
	}
	if file != table { // otherwise, any name that leads to the table would lead to every scenario
		x.addDeclarations(tree, parsed, span)
	}
	x.addUses(parsed, span)
	return nil
}

func (x *Index) addDeclarations(tree fs.FS, parsed *ast.File, span func(ast.Node) Block) {
	dir := path.Dir(span(parsed).File)
	declare := func(id string, n ast.Node, embeds []string) {
		x.declared[name{dir, id}] = append(x.declared[name{dir, id}], declaration{span(n), embeds})
	}

	for _, d := range parsed.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && dir == suite {
			id := f.Name.Name
			if f.Recv != nil {
				id = "." + id
			}
			declare(id, f, nil)
		}
		group, ok := d.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range group.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				declare(s.Name.Name, s, nil)
			case *ast.ValueSpec:
				for _, id := range lists.Where(s.Names, func(id *ast.Ident) bool { return id.Name != "_" }) {
					declare(id.Name, s, append(embedded(tree, dir, group.Doc), embedded(tree, dir, s.Doc)...))
				}
			}
		}
	}
}

func embedded(tree fs.FS, dir string, doc *ast.CommentGroup) (files []string) {
	if doc == nil {
		return nil
	}
	for _, comment := range doc.List {
		patterns, ok := strings.CutPrefix(comment.Text, "//go:embed ")
		if !ok {
			continue
		}
		for pattern := range strings.FieldsSeq(patterns) {
			matches, _ := fs.Glob(tree, path.Join(dir, pattern)) // the compiler has checked the pattern
			files = append(files, matches...)
		}
	}
	return files
}

func (x *Index) addUses(parsed *ast.File, span func(ast.Node) Block) {
	file := span(parsed).File
	imports := map[string]string{}
	for _, i := range parsed.Imports {
		dir := strings.TrimPrefix(strings.Trim(i.Path.Value, `"`), module)
		if i.Name != nil {
			imports[i.Name.Name] = dir
		} else {
			imports[path.Base(dir)] = dir
		}
	}

	for node := range ast.Preorder(parsed) {
		switch n := node.(type) {
		case *ast.Ident:
			x.uses[file] = append(x.uses[file], use{name{path.Dir(file), n.Name}, span(n).First})
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && imports[pkg.Name] != "" {
				x.uses[file] = append(x.uses[file], use{name{imports[pkg.Name], n.Sel.Name}, span(n).First})
			}
			n.Sel.Name = "." + n.Sel.Name // for its own visit, which follows
		case *ast.CompositeLit:
			if file != table || len(n.Elts) == 0 {
				continue
			}
			if first, ok := n.Elts[0].(*ast.BasicLit); ok {
				x.rows[strings.Trim(first.Value, `"`)] = span(n)
			}
		}
	}
}

// Files returns the files of a scenario's own code and of the blocks that it ran, and those with whatever they name. The table of
// scenarios is not among them, so that adding a scenario does not outdate the others.
func (x *Index) Files(scenario string, ran []Block) []string {
	var files []string
	seen := map[name]bool{}
	queue := append([]Block{x.rows[scenario]}, ran...)
	for i := 0; i < len(queue); i++ {
		b := queue[i]
		files = append(files, b.File)
		for _, u := range x.uses[b.File] {
			if u.line < b.First || u.line > b.Last || seen[u.name] {
				continue
			}
			seen[u.name] = true
			for _, d := range x.declared[u.name] {
				files = append(files, d.embeds...)
				queue = append(queue, d.Block)
			}
		}
	}
	return lists.Without(lists.Set(files), []string{"", table})
}
