package released

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

// mayGrow returns the interfaces that may have more methods than in a release.
func mayGrow(r Release) []string {
	// Only cartd implements the interfaces between gossip.Core and cart.Service.
	names := []string{"cartd/cart.Replicator", "cartd/gossip.Carts"}
	if r == First { // the second release added its routes to the generated interfaces
		names = append(names, "cartd/api.ServerInterface", "cartd/api/client.ClientInterface", "cartd/api/client.ClientWithResponsesInterface")
	}
	return names
}

// movedPackages updates the paths of internal packages whose types appear in exported signatures. Outside programs can use
// those types, but cannot import them, so the paths are not released.
var movedPackages = strings.NewReplacer(
	`"cartd/internal/additions"`, `"cartd/internal/engine/additions"`,
	`"cartd/internal/hold"`, `"cartd/internal/engine/hold"`,
	`"cartd/internal/logpos"`, `"cartd/internal/engine/logpos"`,
	`"cartd/internal/privacy"`, `"cartd/internal/engine/privacy"`,
)

func TestCompat(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	module := output(t, ".", "go", "list", "-m") // "make module" changes the module path
	current := make(map[string]*types.Package)
	for _, p := range importable(t, testutil.Path()) {
		current["cartd"+strings.TrimPrefix(p.Path(), module)] = p
	}
	for _, release := range All {
		t.Run(release.Name(), func(t *testing.T) {
			packages := importable(t, release.Sources(t))
			checkExports(t, release, packages, module)
			if unlisted := without(exportedNames("cartd", packages), listedNames(t)); len(unlisted) > 0 {
				t.Errorf("add these names of the release to %s:\n\n%s", nameList, strings.Join(unlisted, "\n"))
			}
			for _, p := range packages {
				for _, change := range changedTags(p, current[p.Path()]) {
					t.Error(change)
				}
			}
		})
	}
}

// checkExports compiles a program that uses every name that a release's packages exported against the current module.
func checkExports(t *testing.T, release Release, packages []*types.Package, module string) {
	source := writeCaller(packages, mayGrow(release)...)
	source = movedPackages.Replace(source)
	source = strings.ReplaceAll(source, `"cartd/`, `"`+module+"/")
	// The program must appear to be in the module, because it may import internal packages.
	file := testutil.Path("cmd", "caller", "main.go")
	overlay := fmt.Sprintf(`{"Replace": {%q: %q}}`, file, filetest.New(t, source))
	output(t, ".", "go", "build", "-overlay", filetest.New(t, overlay), "-gcflags=-e", "-o", os.DevNull, file)
	t.Logf("%d lines use %d packages", strings.Count(source, "\n"), len(packages))
}

const shop = `package shop
const Most = 10
const Red Colour = 1
var ErrFull error
type Colour uint8
type Name = string
type owner struct{ Email string }
type Cart struct{ owner; Units int }
type Store interface{ Load() Cart }
type Server interface{ Serve() }
type Event[T any] struct{ Data T }
func As[T any](Store) (capability T) { return }
func Open(name string) {}
func (Cart) Total() int64 { return 0 }
func (*Cart) Clear() {}
`

func TestCallerDetectsBreakingChanges(t *testing.T) {
	before, err := typeCheck(shop, nil)
	if err != nil {
		t.Fatal(err)
	}
	source := writeCaller([]*types.Package{before}, "shop.Server")
	for _, test := range []struct {
		from, to string
		breaks   bool
	}{
		{"Units int", "Units, Lines int", false},
		{"Most = 10", "Most = 20", false},
		{"Serve()", "Serve(); Stop()", false},
		{"type Colour uint8", "type Hue uint8; type Colour = Hue", false},

		{"Open", "open", true},
		{"Most", "most", true},
		{"ErrFull", "errFull", true},
		{"Colour", "Hue", true},
		{"Clear", "clear", true},
		{"Units", "units", true},
		{"Email", "email", true},
		{"Serve()", "", true},

		{"name string", "name string, more ...int", true},
		{"Most =", "Most int =", true},
		{"Red Colour", "Red", true},
		{"const Red", "var Red", true},
		{"ErrFull error", "ErrFull interface{ error; Full() }", true},
		{"uint8", "uint16", true},
		{"Name =", "Name", true},
		{"Units int", "Units int32", true},
		{"Units int", "Units int; lines []int", true},
		{"int64", "int", true},
		{"Data T", "Data any", true},
		{"capability T", "capability *T", true},
		{"(Cart) Total", "(*Cart) Total", true},
		{"Load() Cart", "Load() Cart; Close()", true},
	} {
		after, err := typeCheck(strings.ReplaceAll(shop, test.from, test.to), nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := typeCheck(source, singleImporter{after}); (err != nil) != test.breaks {
			t.Errorf("replacing %q with %q: unexpected type check result: %v", test.from, test.to, err)
		}
	}
}

func TestCallerChecksAliasesOfInternalTypes(t *testing.T) {
	shopWith := func(fields string) *types.Package {
		p, err := typeCheckAs("shop/internal/engine", "package engine; type Status struct{ Next *Status; "+fields+" }", nil)
		if err != nil {
			t.Fatal(err)
		}
		shop, err := typeCheck(`package shop; import "shop/internal/engine"; type Status = engine.Status`, singleImporter{p})
		if err != nil {
			t.Fatal(err)
		}
		return shop
	}
	source := writeCaller([]*types.Package{shopWith("Carts int")})
	for fields, breaks := range map[string]bool{"Carts int": false, "Carts, Lines int": false, "Carts int32": true, "": true} {
		if _, err := typeCheck(source, singleImporter{shopWith(fields)}); (err != nil) != breaks {
			t.Errorf("with the fields %q: unexpected type check result: %v", fields, err)
		}
	}
}

func TestCallerChecksInternalTypesWithoutAlias(t *testing.T) {
	moduleWith := func(fields string) importsByPath {
		engine, err := typeCheckAs("shop/internal/engine", "package engine; type Hold struct{ Next *Hold; "+fields+" }", nil)
		if err != nil {
			t.Fatal(err)
		}
		shop, err := typeCheck(`package shop; import "shop/internal/engine"; var Holds []engine.Hold`, singleImporter{engine})
		if err != nil {
			t.Fatal(err)
		}
		return importsByPath{engine.Path(): engine, shop.Path(): shop}
	}
	source := writeCaller([]*types.Package{moduleWith("Limit int")["shop"]})
	for fields, breaks := range map[string]bool{"Limit, Sold int": false, "Limit int32": true, "": true} {
		if _, err := typeCheck(source, moduleWith(fields)); (err != nil) != breaks {
			t.Errorf("with the fields %q: unexpected type check result: %v", fields, err)
		}
	}
}

// importsByPath is a types.Importer for a fixed set of packages.
type importsByPath map[string]*types.Package

func (m importsByPath) Import(path string) (*types.Package, error) { return m[path], nil }

// typeCheck checks a package whose import path does not matter.
func typeCheck(source string, imports types.Importer) (*types.Package, error) {
	return typeCheckAs("shop", source, imports)
}

func typeCheckAs(path, source string, imports types.Importer) (*types.Package, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, 0)
	if err != nil {
		return nil, err
	}
	return (&types.Config{Importer: imports}).Check(path, files, []*ast.File{file}, nil)
}

// singleImporter is a types.Importer that returns the same package for every path.
type singleImporter struct{ *types.Package }

func (o singleImporter) Import(string) (*types.Package, error) { return o.Package, nil }
