package resident

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const nameList = "testdata/exported.txt"

// Every exported name gives the layers above another way into the carts' locks, so none is added by accident.
func TestExportedNames(t *testing.T) {
	text, err := os.ReadFile(nameList)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))
	var exported []string
	for _, file := range parseSources(t, "*.go") {
		for _, decl := range file.Decls {
			exported = append(exported, exportedNames(decl)...)
		}
	}
	for _, name := range exported {
		if !slices.Contains(listed, name) {
			t.Errorf("%s is new. If no existing method will do, add it to %s.", name, nameList)
		}
	}
	for _, name := range listed {
		if !slices.Contains(exported, name) {
			t.Errorf("%s is gone. Delete it from %s.", name, nameList)
		}
	}
}

func TestOnlyTestsInspect(t *testing.T) {
	for path, file := range parseSources(t, "../../*.go") {
		for node := range ast.Preorder(file) {
			call, ok := node.(*ast.CallExpr)
			if !ok || len(call.Args) > 0 { // Service.Inspect has arguments
				continue
			}
			if method, ok := call.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Inspect" {
				t.Errorf("%s calls Table.Inspect, which is only for tests", path)
			}
		}
	}
}

// parseSources parses the files that match pattern, except tests.
func parseSources(t *testing.T, pattern string) map[string]*ast.File {
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no files match %s: %v", pattern, err)
	}
	files := make(map[string]*ast.File)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		files[path], err = parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// exportedNames returns the exported names in a declaration. Methods and fields have the form Type.Name.
func exportedNames(decl ast.Decl) (names []string) {
	add := func(prefix string, idents ...*ast.Ident) {
		for _, ident := range idents {
			if ident.IsExported() && (prefix == "" || ast.IsExported(prefix)) {
				names = append(names, prefix+ident.Name)
			}
		}
	}
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.FuncDecl:
			add(receiverPrefix(node), node.Name)
			return names
		case *ast.ValueSpec:
			add("", node.Names...)
		case *ast.TypeSpec:
			add("", node.Name)
			if fields, ok := node.Type.(*ast.StructType); ok {
				for _, field := range fields.Fields.List {
					add(node.Name.Name+".", field.Names...)
					if pointer, ok := field.Type.(*ast.StarExpr); ok && field.Names == nil {
						add(node.Name.Name+".", pointer.X.(*ast.SelectorExpr).Sel) // embedded from another package
					}
				}
			}
		}
	}
	return names
}

func receiverPrefix(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	receiver := f.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	return receiver.(*ast.Ident).Name + "."
}
