package mutation

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/overlay"
)

// plantAll returns the sources with the bugs of every simulation planted.
func plantAll(t *testing.T) *overlay.Overlay {
	var all []bug
	for _, s := range simulations {
		all = append(all, s.bugs...)
	}
	return plant(t, all)
}

// plant returns the sources with bugs planted. The variable PLANTED selects the active one, so one build serves all.
func plant(t *testing.T, all []bug) *overlay.Overlay {
	o := overlay.New(t)
	insertions := map[string][]insertion{}
	var constants []string
	for _, b := range all {
		path, source := b.find(t)
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		o.Set(filepath.Join(filepath.Dir(path), "planted.go"), "package "+file.Name.Name+`; import "os"; var plantedBug = os.Getenv("PLANTED")`)
		if assignment, ok := strings.CutPrefix(b.new, "const "); ok {
			constants = append(constants, b.old, strings.Replace(b.old, "const", "var", 1))
			insertions[path] = append(insertions[path], insertion{len(source), "func init() {" + b.guard(assignment) + "}\n"})
		} else {
			insertions[path] = append(insertions[path], b.detour(t, file, source))
		}
	}
	for path, inFile := range insertions {
		slices.SortStableFunc(inFile, func(a, b insertion) int { return b.at - a.at })
		source := o.Source(path)
		for _, in := range inFile {
			source = source[:in.at] + in.text + source[in.at:]
		}
		o.Set(path, strings.NewReplacer(constants...).Replace(source))
	}
	return o
}

type insertion struct {
	at   int
	text string
}

// detour returns a statement for the start of the bug's function. If the bug is active, it runs a faulty copy of the body.
func (b *bug) detour(t *testing.T, file *ast.File, source string) insertion {
	text := func(n ast.Node) string { return source[n.Pos()-file.FileStart : n.End()-file.FileStart] }
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || !strings.Contains(text(f.Body), b.old) {
			continue
		}
		body := strings.Replace(text(f.Body), b.old, b.new, 1)
		call := "func() " + body + "(); return"
		if f.Type.Results != nil {
			call = "return func() " + text(f.Type.Results) + body + "()"
		}
		return insertion{int(f.Body.Lbrace-file.FileStart) + 1, b.guard(call)}
	}
	t.Fatalf("%q is not within the body of a function", b.old)
	return insertion{}
}

func (b *bug) guard(statements string) string {
	return fmt.Sprintf("if plantedBug == %q { %s };", b.name, statements)
}

// find returns the only file that contains b.old. It ignores test files, except those of the simulation.
func (b *bug) find(t *testing.T) (path, source string) {
	found := 0
	err := fs.WalkDir(os.DirFS(testutil.Path()), b.folder, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") && filepath.Base(filepath.Dir(file)) != "sim" {
			return err
		}
		text := testutil.ReadFile(t, file)
		if n := strings.Count(text, b.old); n > 0 {
			path, source, found = file, text, found+n
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if found != 1 {
		t.Fatalf("%s contains the anchor %d times, want once: %q", b.folder, found, b.old)
	}
	return path, source
}

// TestBugsFitTheSources fails without building anything if the code that a bug is planted in has changed.
func TestBugsFitTheSources(t *testing.T) { plantAll(t) }
