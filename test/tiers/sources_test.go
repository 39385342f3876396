package tiers

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// test is a top-level test or fuzz target, with the conditions under which it skips itself.
type test struct {
	root, file, name string
	nested           bool // it is in a nested module, which "./..." does not match

	needsLong, needsRelease, needsFullSize bool
	needsFlags                             []string
}

func (t test) String() string { return t.file + ": " + t.name }

var testName = regexp.MustCompile(`^(Test|Fuzz)($|[^a-z])`)

// findTests returns the tests in the directory root and below.
func findTests(t *testing.T, root string) (tests []test) {
	t.Helper()
	tree := os.DirFS(root)
	var nestedModules []string
	err := fs.WalkDir(tree, ".", func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() || dir == "." {
			return err
		}
		if name := entry.Name(); name == "node_modules" || name == "testdata" || name[0] == '.' {
			return fs.SkipDir
		}
		if _, err := fs.Stat(tree, path.Join(dir, "go.mod")); err == nil {
			nestedModules = append(nestedModules, dir+"/")
		}
		nested := slices.ContainsFunc(nestedModules, func(module string) bool { return strings.HasPrefix(dir+"/", module) })
		p, err := parsePackage(tree, dir)
		for _, test := range p.tests {
			test.root, test.nested = root, nested
			p.readSkips(&test, test.name, make(map[string]bool))
			tests = append(tests, test)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

// testPackage holds the declarations in a directory's test files.
type testPackage struct {
	tests     []test
	functions map[string]*ast.FuncDecl
	flags     map[string]string // the names of flags, by variable
}

func parsePackage(tree fs.FS, dir string) (testPackage, error) {
	p := testPackage{functions: make(map[string]*ast.FuncDecl), flags: make(map[string]string)}
	files, err := fs.Glob(tree, path.Join(dir, "*_test.go"))
	if err != nil {
		return p, err
	}
	for _, name := range files {
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return p, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			return p, err
		}
		for node := range ast.Preorder(file) {
			p.declare(name, node)
		}
	}
	return p, nil
}

func (p *testPackage) declare(file string, node ast.Node) {
	switch node := node.(type) {
	case *ast.FuncDecl:
		name := node.Name.Name
		if node.Recv != nil || name == "TestMain" {
			return
		}
		p.functions[name] = node
		if testName.MatchString(name) {
			p.tests = append(p.tests, test{file: file, name: name})
		}
	case *ast.ValueSpec:
		for i, value := range node.Values {
			call, ok := value.(*ast.CallExpr)
			if !ok || !strings.HasPrefix(calleeOf(call), "flag.") || len(call.Args) == 0 {
				continue
			}
			if literal, ok := call.Args[0].(*ast.BasicLit); ok {
				p.flags[node.Names[i].Name], _ = strconv.Unquote(literal.Value)
			}
		}
	}
}

// calleeOf returns the function of a call as "name" or "qualifier.name", or else "".
func calleeOf(node ast.Node) string {
	call, ok := node.(*ast.CallExpr)
	if !ok {
		return ""
	}
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		if qualifier, ok := f.X.(*ast.Ident); ok {
			return qualifier.Name + "." + f.Sel.Name
		}
	}
	return ""
}

// readSkips records the conditions under which a function skips the test, also in its subtests and in the helpers that it calls.
func (p *testPackage) readSkips(test *test, function string, visited map[string]bool) {
	if p.functions[function] == nil || visited[function] {
		return
	}
	visited[function] = true
	for node := range ast.Preorder(p.functions[function]) {
		switch node := node.(type) {
		case *ast.IfStmt:
			p.readCondition(test, node.Cond, node.Body.List)
		case *ast.CaseClause:
			for _, condition := range node.List {
				p.readCondition(test, condition, node.Body)
			}
		case *ast.CallExpr:
			callee := calleeOf(node)
			test.needsLong = test.needsLong || callee == "testutil.SkipUnlessLong"
			test.needsRelease = test.needsRelease || callee == "testutil.SkipUnlessRelease"
			p.readSkips(test, callee, visited)
		}
	}
}

var skipCall = regexp.MustCompile(`^\w+\.Skip(f|Now)?$`)

// readCondition records the flags and the size on which a condition depends, if its body skips the test.
func (p *testPackage) readCondition(test *test, condition ast.Expr, body []ast.Stmt) {
	skips := slices.ContainsFunc(body, func(s ast.Stmt) bool {
		call, ok := s.(*ast.ExprStmt)
		return ok && skipCall.MatchString(calleeOf(call.X))
	})
	if !skips {
		return
	}
	for node := range ast.Preorder(condition) {
		if variable, ok := node.(*ast.Ident); ok && p.flags[variable.Name] != "" {
			test.needsFlags = append(test.needsFlags, p.flags[variable.Name])
		}
		test.needsFullSize = test.needsFullSize || calleeOf(node) == "testutil.FullSize"
	}
}
