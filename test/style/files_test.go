// Package style checks the conventions of the Go sources that golangci-lint has no rule for. `make lint` runs it.
package style

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// forEachFile calls check for each handwritten Go file whose name ends in suffix.
func forEachFile(t *testing.T, suffix string, check func(*token.FileSet, *ast.File)) {
	t.Helper()
	fset := token.NewFileSet()
	err := filepath.WalkDir(testutil.Path(), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (entry.Name() == "node_modules" || entry.Name() == ".git") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, suffix) {
			return nil
		}
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil || ast.IsGenerated(file) {
			return err
		}
		check(fset, file)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
