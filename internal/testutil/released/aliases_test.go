package released

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// The names in these packages' released.go exist only for programs outside the module.
var packagesWithAliases = []string{"cart", "gossip"}

func TestModuleDoesNotUseAliases(t *testing.T) {
	fset := token.NewFileSet()
	byDir := map[string][]*ast.File{}
	err := filepath.WalkDir(testutil.Path(), func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "node_modules", entry.Name() == "testdata", entry.Name() == ".git" && entry.IsDir():
			return fs.SkipDir
		case strings.HasSuffix(file, ".go"):
			f, err := parser.ParseFile(fset, file, nil, parser.SkipObjectResolution)
			byDir[filepath.Dir(file)] = append(byDir[filepath.Dir(file)], f)
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	inReleased := func(pos token.Pos) bool { return filepath.Base(fset.Position(pos).Filename) == "released.go" }

	aliases := map[string]bool{} // qualified, as in "cart.ID"
	for _, dir := range packagesWithAliases {
		name := path.Base(dir)
		var files []*ast.File
		for _, f := range byDir[testutil.Path(dir)] {
			if f.Name.Name == name {
				files = append(files, f)
			}
		}
		// Names within the package resolve even though its imports do not, so type errors are ignored.
		info := types.Info{Uses: map[*ast.Ident]types.Object{}}
		pkg, _ := (&types.Config{Error: func(error) {}}).Check(name, fset, files, &info)
		for _, declared := range pkg.Scope().Names() {
			aliases[name+"."+declared] = inReleased(pkg.Scope().Lookup(declared).Pos())
		}
		for id, object := range info.Uses {
			if object.Parent() == pkg.Scope() && inReleased(object.Pos()) && !inReleased(id.Pos()) {
				t.Errorf("%v: %s is an alias; import it from its package", fset.Position(id.Pos()), id.Name)
			}
		}
	}
	if !aliases["cart.ID"] || !aliases["gossip.Core"] {
		t.Fatal("the aliases in released.go were not found")
	}

	for _, files := range byDir {
		for _, f := range files {
			imported := map[string]bool{}
			for _, spec := range f.Imports {
				imported[path.Base(strings.Trim(spec.Path.Value, `"`))] = true
			}
			ast.Inspect(f, func(n ast.Node) bool {
				if selector, ok := n.(*ast.SelectorExpr); ok {
					if x, ok := selector.X.(*ast.Ident); ok && imported[x.Name] && aliases[x.Name+"."+selector.Sel.Name] {
						t.Errorf("%v: %s.%s is an alias; import it from its package", fset.Position(n.Pos()), x.Name, selector.Sel.Name)
					}
				}
				return true
			})
		}
	}
}
