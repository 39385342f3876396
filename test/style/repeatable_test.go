package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// TestRepeatable looks for the calls that most often make a test fail by chance.
func TestRepeatable(t *testing.T) {
	forEachFile(t, "_test.go", func(fset *token.FileSet, file *ast.File) {
		for pos, remedy := range unrepeatableCalls(file) {
			t.Errorf("%v: use %s, so that the test is repeatable", fset.Position(pos), remedy)
		}
	})
}

func TestUnrepeatableCallsAreFound(t *testing.T) {
	for source, want := range map[string]int{
		"synctest.Test(t, func(t *testing.T) { for { time.Sleep(1) } })":         1,
		"synctest.Test(t, func(t *testing.T) { go func() { time.Sleep(1) }() })": 0,
		"synctest.Test(t, func(t *testing.T) { synctest.Sleep(1) })":             0,

		"rapid.Check(t, f)":             1,
		"seed := rand.Uint64()":         1,
		"rand.NewPCG(rand.Uint64(), 0)": 1,
		"id := rand.Uint64()":           0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() { "+source+" }", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(unrepeatableCalls(file)); got != want {
			t.Errorf("%s: found %d calls, want %d", source, got, want)
		}
	}
}

// unrepeatableCalls maps the position of each such call to the function that should replace it.
func unrepeatableCalls(file *ast.File) map[token.Pos]string {
	remedies := make(map[token.Pos]string)
	ast.PreorderStack(file, nil, func(node ast.Node, parents []ast.Node) bool {
		switch name := callee(node); {
		case name == "rapid.Check":
			remedies[node.Pos()] = "property.Check"
		case name == "time.Sleep" && onMainGoroutine(parents):
			remedies[node.Pos()] = "synctest.Sleep"
		case name == "rand.Uint64" && takesSeed(parents[len(parents)-1]):
			remedies[node.Pos()] = "testutil.Seed"
		}
		return true
	})
	return remedies
}

// callee returns the name of the function that node calls, or "" if node is not a call.
func callee(node ast.Node) string {
	if call, ok := node.(*ast.CallExpr); ok {
		return types.ExprString(call.Fun)
	}
	return ""
}

// onMainGoroutine reports whether the innermost function among parents is the argument of synctest.Test.
func onMainGoroutine(parents []ast.Node) bool {
	for i := len(parents) - 1; i > 0; i-- {
		if _, ok := parents[i].(*ast.FuncLit); ok {
			return callee(parents[i-1]) == "synctest.Test"
		}
	}
	return false
}

func takesSeed(node ast.Node) bool {
	if assignment, ok := node.(*ast.AssignStmt); ok {
		target := types.ExprString(assignment.Lhs[0])
		return strings.HasSuffix(strings.ToLower(target), "seed")
	}
	return callee(node) == "rand.NewPCG"
}
