package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
)

// TestHeaders checks that the header of an if or switch statement only declares variables or assigns err. A reader who
// skims the conditions would miss any other statement there.
func TestHeaders(t *testing.T) {
	forEachFile(t, ".go", func(fset *token.FileSet, file *ast.File) {
		for _, stmt := range hiddenStatements(file) {
			t.Errorf("%v: move this statement to its own line; a header may only declare variables or assign err", fset.Position(stmt.Pos()))
		}
	})
}

func TestHiddenStatementsAreFound(t *testing.T) {
	for header, want := range map[string]int{
		"if ok":                       0,
		"if x, ok := f(); ok":         0,
		"if err = f(); ok":            0,
		"if _, err = f(); ok":         0,
		"switch x := f(); x":          0,
		"switch x := y.(type)":        0,
		"if f(); ok":                  1,
		"if x = f(); ok":              1,
		"if _ = f(); ok":              1,
		"if x, err = f(); ok":         1,
		"if x.err = f(); ok":          1,
		"if x += 1; ok":               1,
		"if x++; ok":                  1,
		"if c <- x; ok":               1,
		"if <-c; ok":                  1,
		"if ok {} else if f(); ok":    1,
		"switch f(); x":               1,
		"switch x = f();":             1,
		"switch f(); x := y.(type)":   1,
		"if func() { if f(); ok {} }": 1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+header+" {} }", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenStatements(file)); got != want {
			t.Errorf("%s: found %d statements, want %d", header, got, want)
		}
	}
}

// hiddenStatements returns the statements in if and switch headers that belong on a line of their own.
func hiddenStatements(file *ast.File) (hidden []ast.Stmt) {
	for node := range ast.Preorder(file) {
		var stmt ast.Stmt
		switch node := node.(type) {
		case *ast.IfStmt:
			stmt = node.Init
		case *ast.SwitchStmt:
			stmt = node.Init
		case *ast.TypeSwitchStmt:
			stmt = node.Init
		}
		if stmt != nil && !allowedInHeader(stmt) {
			hidden = append(hidden, stmt)
		}
	}
	return hidden
}

// allowedInHeader reports whether stmt is `x := …`, `err = …` or `_, err = …`.
func allowedInHeader(stmt ast.Stmt) bool {
	assignment, ok := stmt.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assignment.Tok == token.DEFINE {
		return true
	}
	assignsErr := false
	for _, target := range assignment.Lhs {
		switch types.ExprString(target) {
		case "err":
			assignsErr = true
		case "_":
		default:
			return false
		}
	}
	return assignsErr
}
