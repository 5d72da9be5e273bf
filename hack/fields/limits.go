package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strings"
)

// readLimits records what a validation function refuses in the fields of its first parameter, and follows its calls. Checks that
// depend on a feature gate, a mode or a second field are left out, so that no limit refuses a value that the component accepts.
func (s source) readLimits(f *ast.FuncDecl, root string) {
	parameter := f.Type.Params.List[0]
	owner := unqualified(parameter.Type)
	if s.types[owner] == nil {
		owner = root // kube-proxy groups some top-level fields of its file internally
	}
	field := regexp.MustCompile(`^(?:int\()?\*?` + parameter.Names[0].Name + `\.(\w+)(?:\.Duration(?:\.Seconds\(\))?)?\)?$`)
	nameOf := func(e ast.Expr) string {
		if m := field.FindStringSubmatch(types.ExprString(e)); m != nil {
			return owner + "." + m[1]
		}
		return ""
	}
	for _, statement := range f.Body.List {
		switch n := statement.(type) {
		case *ast.IfStmt:
			if name, limits := comparisons(n.Cond, nameOf); name != "" && appends(n.Body.List) {
				s.refused[name] = append(s.refused[name], limits...)
			}
		case *ast.SwitchStmt:
			if n.Tag != nil && nameOf(n.Tag) != "" {
				s.refused[nameOf(n.Tag)] = append(s.refused[nameOf(n.Tag)], s.choices(n)...)
			}
		case *ast.AssignStmt:
			ast.Inspect(n, func(n ast.Node) bool {
				if call, is := n.(*ast.CallExpr); is && len(call.Args) > 0 && s.functions[types.ExprString(call.Fun)] != nil {
					s.readLimits(s.functions[types.ExprString(call.Fun)], root)
				}
				return true
			})
		}
	}
}

func unqualified(e ast.Expr) string {
	name := types.ExprString(e)
	return name[strings.LastIndex(name, ".")+1:]
}

// appends reports whether a block does nothing but add an error to the list.
func appends(block []ast.Stmt) bool {
	if len(block) != 1 {
		return false
	}
	assignment, is := block[0].(*ast.AssignStmt)
	return is && strings.HasPrefix(types.ExprString(assignment.Rhs[0]), "append(allErr")
}

var number = regexp.MustCompile(`^-?\d+(\.\d+)?$`)

// comparisons turns a condition on one field into limits such as <0, <=0 and >100. Durations are in seconds.
func comparisons(condition ast.Expr, nameOf func(ast.Expr) string) (name string, limits []string) {
	b, is := ast.Unparen(condition).(*ast.BinaryExpr)
	if !is {
		return "", nil
	}
	switch right := types.ExprString(b.Y); b.Op {
	case token.LSS, token.LEQ, token.GTR:
		if right == "0" || number.MatchString(right) && !strings.HasSuffix(types.ExprString(b.X), ".Duration") {
			return nameOf(b.X), []string{b.Op.String() + right}
		}
	case token.LOR:
		name, limits = comparisons(b.X, nameOf)
		if other, more := comparisons(b.Y, nameOf); other == name {
			return name, append(limits, more...)
		}
	case token.LAND: // only after a test that the same field is set
		name, limits = comparisons(b.Y, nameOf)
		if set, is := b.X.(*ast.BinaryExpr); is && set.Op == token.NEQ && nameOf(set.X) == name &&
			(types.ExprString(set.Y) == "nil" || strings.Contains(right, "IsValidPortNum")) {
			return name, limits
		}
	case token.NEQ:
		if call, is := b.X.(*ast.CallExpr); is && right == "nil" {
			return rangeOf(call, nameOf)
		}
	}
	return "", nil
}

// rangeOf reads a call of one of apimachinery's range checks.
func rangeOf(call *ast.CallExpr, nameOf func(ast.Expr) string) (name string, limits []string) {
	switch unqualified(call.Fun) {
	case "IsValidPortNum": // 0 disables a port, or selects the default
		return nameOf(call.Args[0]), []string{"<0", ">65535"}
	case "IsInRange":
		least, most := types.ExprString(call.Args[1]), types.ExprString(call.Args[2])
		if number.MatchString(least) && number.MatchString(most) {
			return nameOf(call.Args[0]), []string{"<" + least, ">" + most}
		}
	}
	return "", nil
}

// choices lists the values that a switch accepts, each as =VALUE, if its default case refuses all others.
func (s source) choices(n *ast.SwitchStmt) (values []string) {
	for _, statement := range n.Body.List {
		clause := statement.(*ast.CaseClause)
		if clause.List == nil && appends(clause.Body) {
			return values
		}
		for _, e := range clause.List {
			value := s.constants[unqualified(e)]
			if value == "" {
				return nil
			}
			values = append(values, "="+value)
		}
	}
	return nil
}
