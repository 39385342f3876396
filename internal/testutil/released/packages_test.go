package released

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"strings"
	"testing"
)

// loadPackage compiles the package in dir, and returns its declarations.
func loadPackage(t *testing.T, dir string) *types.Package {
	t.Helper()
	listed := output(t, dir, "go", "list", "-buildvcs=false", "-export", "-f", "{{.ImportPath}} {{.Export}}")
	path, exportFile, _ := strings.Cut(listed, " ")

	open := func(string) (io.ReadCloser, error) { return os.Open(exportFile) }
	p, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(path)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
