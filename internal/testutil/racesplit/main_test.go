package main

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"cartd/internal/testutil"
)

func TestFindBubbles(t *testing.T) {
	found, err := findBubbles(fstest.MapFS{
		"a_test.go": {Data: []byte(`package p
			func TestDirect(t *testing.T) { synctest.Test(t, plain) }
			func TestHelper(t *testing.T) { t.Run("a", recursive) }
			func TestMethod(t *testing.T) { newWorld().enter(t) }
			func TestTable(t *testing.T) { table[0](t) }
			func TestPlain(t *testing.T) { plain(t); other.Test(t); t.Log("synctest.Test") }`)},
		"b_test.go": {Data: []byte(`package p
			var table = []func(*testing.T){recursive}
			func recursive(t *testing.T) { recursive(t); world{}.enter(t) }
			func (world) enter(t *testing.T) { synctest.Test(t, plain) }
			func plain(t *testing.T) {}`)},
	})
	if err != nil {
		t.Fatal(err)
	}

	want := []string{"TestDirect", "TestHelper", "TestMethod", "TestTable", "enter", "recursive", "table"}
	if got := slices.Sorted(maps.Keys(found)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSplit(t *testing.T) {
	entersBubble := map[string]bool{"TestA": true, "FuzzB": true, "TestWithOtherTags": true}
	for tests, want := range map[string][][]string{
		"":                   {nil},
		"TestAB Example":     {nil},
		"TestA FuzzB":        {{"-test.cpu=1"}},
		"TestA TestAB FuzzB": {{"-test.skip=^(TestA|FuzzB)$"}, {"-test.run=^(TestA|FuzzB)$", "-test.cpu=1"}},
	} {
		if got := split(strings.Fields(tests), entersBubble); !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%q: got %q, want %q", tests, got, want)
		}
	}
}

// findBubbles reads only a package's own test files, and knows synctest only by that name.
func TestNoBubbleIsHidden(t *testing.T) {
	renamedImport := regexp.MustCompile(`(?m)^(import |\t)[\w.]+ "testing/synctest"`)
	err := fs.WalkDir(os.DirFS(testutil.Path()), ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()):
			return fs.SkipDir
		case entry.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}

		source := testutil.ReadFile(t, path)
		if !strings.Contains(source, `"testing/synctest"`) {
			return nil
		}
		if renamedImport.MatchString(source) {
			t.Errorf("%s renames synctest, which hides its bubbles from racesplit; use a plain import", path)
		}
		if !strings.HasSuffix(path, "_test.go") && strings.Contains(source, enterBubble+"(") {
			t.Errorf("%s enters a bubble that racesplit cannot find; call synctest.Test in a test file", path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
