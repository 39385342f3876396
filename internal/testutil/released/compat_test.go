package released

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

// publicPackages are the packages that the user docs tell programs to import. The Go names of all others may change freely.
var publicPackages = []string{"api/client", "api/shop"}

func TestCompat(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	for _, dir := range publicPackages {
		t.Run(dir, func(t *testing.T) {
			before := loadPackage(t, filepath.Join(Latest().Sources(t), dir))
			checkExports(t, before)

			for _, change := range changedTags(before, loadPackage(t, testutil.Path(dir))) {
				t.Error(change)
			}
		})
	}
}

// checkExports compiles a program that uses every exported name of a released package against the current module.
func checkExports(t *testing.T, p *types.Package) {
	module := output(t, ".", "go", "list", "-m") // "make module" changes the module path
	source := strings.ReplaceAll(writeCaller(p), `"cartd/`, `"`+module+"/")

	file := testutil.Path("cmd", "caller", "main.go")
	overlay := fmt.Sprintf(`{"Replace": {%q: %q}}`, file, filetest.New(t, source))
	output(t, ".", "go", "build", "-overlay", filetest.New(t, overlay), "-gcflags=-e", "-o", os.DevNull, file)
	t.Logf("compiled %d lines", strings.Count(source, "\n"))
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
	source := writeCaller(before)
	for _, test := range []struct {
		from, to string
		breaks   bool
	}{
		{"Units int", "Units, Lines int", false},
		{"Most = 10", "Most = 20", false},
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

// typeCheck checks a package whose import path does not matter.
func typeCheck(source string, imports types.Importer) (*types.Package, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", source, 0)
	if err != nil {
		return nil, err
	}
	return (&types.Config{Importer: imports}).Check("shop", files, []*ast.File{file}, nil)
}

// singleImporter is a types.Importer that returns the same package for every path.
type singleImporter struct{ *types.Package }

func (o singleImporter) Import(string) (*types.Package, error) { return o.Package, nil }
