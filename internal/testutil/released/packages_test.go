package released

import (
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// listedPackage is a part of the output of go list.
type listedPackage struct {
	ImportPath string
	Name       string
	Dir        string
	GoFiles    []string
	Export     string
	Module     struct{ Main bool }
}

func listPackages(t *testing.T, dir string, args ...string) (packages []listedPackage) {
	command := []string{"list", "-buildvcs=false", "-json=ImportPath,Name,Dir,GoFiles,Export,Module"}
	decoder := json.NewDecoder(strings.NewReader(output(t, dir, "go", append(command, args...)...)))

	for decoder.More() {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return packages
}

// importable returns the packages of the module in dir that other modules can import. It checks their declarations from
// source, which is much faster than compiling every release.
func importable(t *testing.T, dir string) (packages []*types.Package) {
	var public []string
	for _, p := range listPackages(t, dir, "./...") {
		isLibrary := len(p.GoFiles) > 0 && p.Name != "main"
		if isLibrary && !isInternal(p.ImportPath) {
			public = append(public, p.ImportPath)
		}
	}
	if len(public) == 0 {
		t.Fatalf("no packages in %s", dir)
	}

	var own []listedPackage // each follows its imports
	var dependencies []string
	for _, p := range listPackages(t, dir, append([]string{"-deps"}, public...)...) {
		if p.Module.Main {
			own = append(own, p)
		} else {
			dependencies = append(dependencies, p.ImportPath)
		}
	}

	imports := moduleImporter{checked: make(importsByPath), compiled: compiledImporter(t, dir, dependencies)}
	for _, p := range own {
		imports.checked[p.ImportPath] = checkDeclarations(t, p, imports)
	}

	slices.Sort(public)
	for _, path := range public {
		packages = append(packages, imports.checked[path])
	}
	return packages
}

// moduleImporter imports a module's own packages from checked, and all others from compiled.
type moduleImporter struct {
	checked  importsByPath
	compiled types.Importer
}

func (m moduleImporter) Import(path string) (*types.Package, error) {
	if p, ok := m.checked[path]; ok {
		return p, nil
	}
	return m.compiled.Import(path)
}

// compiledImporter compiles packages for the module in dir. The releases share most of them in the build cache.
func compiledImporter(t *testing.T, dir string, paths []string) types.Importer {
	exports := make(map[string]string)
	for _, p := range listPackages(t, dir, append([]string{"-export"}, paths...)...) {
		exports[p.ImportPath] = p.Export
	}

	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return importer.ForCompiler(token.NewFileSet(), "gc", open)
}

func checkDeclarations(t *testing.T, p listedPackage, imports types.Importer) *types.Package {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}

	config := types.Config{Importer: imports, IgnoreFuncBodies: true}
	checked, err := config.Check(p.ImportPath, positions, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return checked
}
