package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
)

const enterBubble = "synctest.Test"

// findBubbles returns the names of the functions, methods and variables in dir's test files that refer to synctest.Test,
// directly or through each other. It compares only names, so it may include too many, which is safe.
func findBubbles(dir fs.FS) (map[string]bool, error) {
	files, err := fs.Glob(dir, "*_test.go")
	if err != nil {
		return nil, err
	}

	users := make(references)
	for _, name := range files {
		source, err := fs.ReadFile(dir, name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		users.addFile(file)
	}

	found := make(map[string]bool)
	users.mark(enterBubble, found)
	return found, nil
}

// references maps a name to the top-level declarations that mention it.
type references map[string][]string

func (r references) addFile(file *ast.File) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			r.add(node.Name.Name, node)
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				r.add(name.Name, node)
			}
			return false
		}
		return true
	})
}

func (r references) add(user string, declaration ast.Node) {
	for node := range ast.Preorder(declaration) {
		switch node := node.(type) {
		case *ast.Ident:
			r[node.Name] = append(r[node.Name], user)
		case *ast.SelectorExpr:
			if types.ExprString(node) == enterBubble {
				r[enterBubble] = append(r[enterBubble], user)
			}
		}
	}
}

// mark adds the direct and indirect users of name to found.
func (r references) mark(name string, found map[string]bool) {
	for _, user := range r[name] {
		if !found[user] {
			found[user] = true
			r.mark(user, found)
		}
	}
}
