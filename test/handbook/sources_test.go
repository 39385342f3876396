package handbook

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// sources reads unexported constants and string literals from this module's source code.
type sources struct {
	t        *testing.T
	set      *token.FileSet
	standard types.Importer
	packages map[string]*types.Package
}

func newSources(t *testing.T) *sources {
	// importer.Default finds no packages in a test built with -trimpath.
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	})
	return &sources{t, token.NewFileSet(), compiled, make(map[string]*types.Package)}
}

// Import implements types.Importer. It provides only package time, which is all that the constants need.
func (s *sources) Import(path string) (*types.Package, error) {
	if path != "time" {
		return nil, fmt.Errorf("package %s is deliberately not imported", path)
	}
	return s.standard.Import(path)
}

func (s *sources) parse(folder string) (all []*ast.File) {
	s.t.Helper()
	paths, _ := filepath.Glob(testutil.Path(folder, "*.go")) // the pattern is well-formed
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(s.set, path, nil, parser.SkipObjectResolution)
		if err != nil {
			s.t.Fatal(err)
		}
		all = append(all, f)
	}
	return all
}

// constant evaluates the constant expression expr in the package in folder. It may end in " * clock.Tick".
func (s *sources) constant(folder, expr string) int64 {
	s.t.Helper()
	if factor, ok := strings.CutSuffix(expr, " * clock.Tick"); ok {
		return s.constant(folder, factor) * s.constant("cart/internal/clock", "Tick")
	}
	if s.packages[folder] == nil {
		lenient := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
		s.packages[folder], _ = lenient.Check(folder, s.set, s.parse(folder), nil) // errors about the other imports are expected
	}
	result, err := types.Eval(s.set, s.packages[folder], token.NoPos, expr)
	if err != nil || result.Value == nil {
		s.t.Errorf("%s is not a constant in %s: %v", expr, folder, err)
		return 0
	}
	n, _ := constant.Int64Val(result.Value)
	return n
}

// literals returns all basic literals of the package in folder, one per line.
func (s *sources) literals(folder string) string {
	s.t.Helper()
	var all strings.Builder
	for _, f := range s.parse(folder) {
		for n := range ast.Preorder(f) {
			if literal, ok := n.(*ast.BasicLit); ok {
				fmt.Fprintln(&all, literal.Value)
			}
		}
	}
	return all.String()
}
