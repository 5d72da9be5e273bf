// Command fields prints the fields of a component's configuration file with their types and, given its validation function, the values
// that it refuses. It parses Kubernetes' sources without compiling them. hack/versions.sh runs it for each minor version:
//
//	fields TYPES.go ROOT_TYPE [VALIDATION.go FUNCTION]
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"reflect"
	"strconv"
	"strings"
)

// source holds the declarations of the parsed files by name.
type source struct {
	types     map[string]ast.Expr
	constants map[string]string
	functions map[string]*ast.FuncDecl
	refused   map[string][]string // by Type.Field
}

func main() {
	var validationFile, function string
	switch len(os.Args) {
	case 3:
	case 5:
		validationFile = os.Args[3]
		function = os.Args[4]
	default:
		log.Fatal("usage: fields TYPES.go ROOT_TYPE [VALIDATION.go FUNCTION]")
	}

	lines, err := describe(os.Args[1], os.Args[2], validationFile, function)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(strings.Join(lines, "\n"))
}

// describe returns a line for each field: its path, its type and, unless validationFile is "", its limits.
func describe(typesFile, root, validationFile, function string) ([]string, error) {
	s := source{map[string]ast.Expr{}, map[string]string{}, map[string]*ast.FuncDecl{}, map[string][]string{}}
	if err := s.parse(typesFile); err != nil {
		return nil, err
	}
	if s.types[root] == nil {
		return nil, fmt.Errorf("%s is no longer declared in %s", root, typesFile)
	}
	if validationFile == "" {
		return s.fields(root, ""), nil
	}

	if err := s.parse(validationFile); err != nil {
		return nil, err
	}
	if s.functions[function] == nil {
		return nil, fmt.Errorf("%s is no longer declared in %s", function, validationFile)
	}
	s.readLimits(s.functions[function], root)
	if len(s.refused) == 0 {
		return nil, fmt.Errorf("%s: found no limits in %s", validationFile, function)
	}
	return s.fields(root, ""), nil
}

func (s source) parse(name string) error {
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	ast.Inspect(file, s.declare)
	return nil
}

func (s source) declare(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncDecl:
		s.functions[n.Name.Name] = n
		return false
	case *ast.TypeSpec:
		s.types[n.Name.Name] = n.Type
	case *ast.ValueSpec:
		if len(n.Values) == 1 {
			s.constants[n.Names[0].Name], _ = strconv.Unquote(types.ExprString(n.Values[0]))
		}
	}
	return true
}

// fields describes a struct and the structs in it that the same file declares. The fields of a list's elements are under KEY[].
func (s source) fields(name, prefix string) (lines []string) {
	for _, f := range s.types[name].(*ast.StructType).Fields.List {
		if len(f.Names) == 0 || f.Tag == nil {
			continue
		}
		key, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
		kind := types.ExprString(f.Type)
		bare := strings.TrimPrefix(kind, "*")
		switch declared := s.types[bare].(type) {
		case *ast.StructType:
			lines = append(append(lines, prefix+key+" struct"), s.fields(bare, prefix+key+".")...)
			continue
		case *ast.Ident: // such as type HairpinMode string
			kind = strings.Replace(kind, bare, declared.Name, 1)
		}
		lines = append(lines, strings.Join(append([]string{prefix + key, kind}, s.refused[name+"."+f.Names[0].Name]...), " "))

		element, isList := strings.CutPrefix(kind, "[]")
		if _, isStruct := s.types[element].(*ast.StructType); isList && isStruct {
			lines = append(lines, s.fields(element, prefix+key+"[].")...)
		}
	}
	return lines
}
