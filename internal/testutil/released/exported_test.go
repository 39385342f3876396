package released

import (
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// nameList is the file that lists the exported names, one per line.
const nameList = "internal/testutil/released/exported.txt"

// openPackages are the packages that may gain exported names without listing them.
var openPackages = []string{"api", "api/client", "api/shop"}

func TestExportedNames(t *testing.T) {
	dependOnSources(t)
	module := output(t, ".", "go", "list", "-m")
	added, removed := compareNames(listedNames(t), exportedNames(module, importable(t, testutil.Path())))
	if len(added) > 0 {
		t.Errorf("these exported names are new, but only %s may grow freely:\n\n%s\n\n"+
			"Unexport them, or move them to an internal package that no other package exposes.\n"+
			"If a feature must add a method or a field to a concrete type, copy its lines to the end of %s, under a comment that says why.",
			strings.Join(openPackages, ", "), strings.Join(added, "\n"), nameList)
	}
	if len(removed) > 0 {
		t.Errorf("these names are listed in %s, but are no longer exported:\n\n%s\n\n"+
			"Restore them; a name that has moved needs an alias in its package's released.go.\n"+
			"Delete a line only if no release has that name.",
			nameList, strings.Join(removed, "\n"))
	}
}

// compareNames returns the names outside openPackages that are not listed, and the listed names that are missing.
func compareNames(listed, current []string) (added, removed []string) {
	added = slices.DeleteFunc(without(current, listed), func(name string) bool {
		pkg, _, _ := strings.Cut(name, ".")
		return slices.Contains(openPackages, pkg)
	})
	return added, without(listed, current)
}

// without returns the names that are not among others.
func without(names, others []string) []string {
	others = slices.Sorted(slices.Values(others))
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(others, name)
		return found
	})
}

func listedNames(t *testing.T) (names []string) {
	for line := range strings.Lines(testutil.ReadFile(t, nameList)) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			names = append(names, line)
		}
	}
	return names
}

// dependOnSources reads the module's directories, so that go test discards its cached result when a file changes. It
// does not see the files that a child process reads.
func dependOnSources(t *testing.T) {
	err := filepath.WalkDir(testutil.Path(), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == "node_modules" || entry.Name() == ".git") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// exampleModule holds the source of each package of a module, in import order.
var exampleModule = []struct{ path, source string }{
	{"m/internal/engine", `package engine
		type Aliased struct{ A int /*aliased*/ }
		type Embedded struct{ E int; *Embedded /*embedded*/ }
		type Returned struct{ Next *Returned /*returned*/ }
		type Element struct{ /*element*/ }
		type Loader interface{ Load() /*loader*/ }
		type Unexposed struct{ U int /*unexposed*/ }
		//engine`},
	{"m/cart", `package cart
		import "m/internal/engine"
		type Alias = engine.Aliased
		type owner struct{ Email string /*owner*/ }
		type Cart struct{ owner; *engine.Embedded; private engine.Unexposed; Limits struct{ Lines int /*limits*/ } /*cart*/ }
		type Store interface{ engine.Loader /*store*/ }
		type Elements map[string][]engine.Element
		func Open() (*engine.Returned, error) { return nil, nil }
		//cart`},
	{"m/api", "package api\n//api"},
	{"m/api/extra", "package extra\n//extra"},
}

// exampleNames returns the exported names of exampleModule, after replacing from with to in its sources.
func exampleNames(t *testing.T, from, to string) []string {
	t.Helper()
	var engine *types.Package
	var public []*types.Package
	for _, example := range exampleModule {
		p, err := typeCheckAs(example.path, strings.Replace(example.source, from, to, 1), singleImporter{engine})
		if err != nil {
			t.Fatal(err)
		}
		if isInternal(example.path) {
			engine = p
		} else {
			public = append(public, p)
		}
	}
	return exportedNames("m", public)
}

func TestAddedNamesAreFound(t *testing.T) {
	listed := exampleNames(t, "", "")
	for _, test := range []struct{ from, to, want string }{
		{"//cart", "func New() {}", "cart.New"},
		{"//cart", "const New = 1", "cart.New"},
		{"//cart", "var New error", "cart.New"},
		{"//cart", "type New struct{ N int }", "cart.New cart.New.N"},
		{"//extra", "func New() {}", "api/extra.New"},

		{"//cart", "func (Cart) New() {}", "cart.Cart.New"},
		{"//cart", "func (*Cart) New() {}", "cart.Cart.New"},
		{"/*store*/", "; New()", "cart.Store.New"},
		{"/*cart*/", "; New int", "cart.Cart.New"},
		{"/*limits*/", "; New int", "cart.Cart.Limits.New"},

		// Through an alias.
		{"/*aliased*/", "; New int", "cart.Alias.New"},
		{"//engine", "func (*Aliased) New() {}", "cart.Alias.New"},
		{"//cart", "type New = engine.Unexposed", "cart.New cart.New.U"},

		// Through embedding.
		{"/*owner*/", "; New int", "cart.Cart.New"},
		{"//cart", "func (*owner) New() {}", "cart.Cart.New"},
		{"/*embedded*/", "; New int", "cart.Cart.Embedded.New cart.Cart.New"},
		{"//engine", "func (Embedded) New() {}", "cart.Cart.Embedded.New cart.Cart.New"},
		{"/*loader*/", "; New()", "cart.Store.New"},
		{"/*owner*/", "; engine.Unexposed", "cart.Cart.U cart.Cart.Unexposed cart.Cart.Unexposed.U"},

		// Through a value whose type has no name outside the module.
		{"/*returned*/", "; New int", "cart.Open.New"},
		{"//engine", "func (*Returned) New() {}", "cart.Open.New"},
		{"/*element*/", "New int", "cart.Elements.New"},

		// These are allowed.
		{"//api", "type New struct{ N int }", ""},
		{"//engine", "func New() {}", ""},
		{"/*unexposed*/", "; New int", ""},
		{"/*cart*/", "; more int", ""},
		{"//cart", "func (Cart) more() {}; type hidden struct{ N int }", ""},
		{"type Alias = engine.Aliased", "type Alias struct{ A int }", ""},
	} {
		current := exampleNames(t, test.from, test.to)
		added, removed := compareNames(listed, current)
		if got := strings.Join(added, " "); got != test.want || len(removed) > 0 {
			t.Errorf("%q in place of %q: got the additions %q and removals %q, want only the additions %q", test.to, test.from, got, removed, test.want)
		}
		if added, _ := compareNames(slices.Concat(listed, added), current); len(added) > 0 {
			t.Errorf("%q in place of %q: %q are still reported after they were listed", test.to, test.from, added)
		}
	}
}

func TestRemovedNamesAreFound(t *testing.T) {
	_, removed := compareNames(exampleNames(t, "", ""), exampleNames(t, "Email", "email"))
	if want := []string{"cart.Cart.Email"}; !slices.Equal(removed, want) {
		t.Errorf("got the removals %q, want %q", removed, want)
	}
}
