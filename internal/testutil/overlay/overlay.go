// Package overlay builds programs from edited copies of the sources, using the go command's -overlay flag. The product
// therefore needs no switches that only tests use.
//
// Edits find code by its text, which the compiler cannot keep in step with a rename. Each set of edits therefore needs a test
// in the default tier that applies it without building anything.
package overlay

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

// Overlay is a set of edited files. Paths are relative to the root of the repository.
type Overlay struct {
	tb     testing.TB
	edited map[string]string // contents by path
}

// New returns an overlay without edits. Its methods fail tb if they cannot find the code to edit.
func New(tb testing.TB) *Overlay { return &Overlay{tb, make(map[string]string)} }

// Source returns the contents of a file, with the edits made so far.
func (o *Overlay) Source(file string) string {
	o.tb.Helper()
	if source, ok := o.edited[file]; ok {
		return source
	}
	return testutil.ReadFile(o.tb, file)
}

// Set replaces the contents of a file, or adds the file.
func (o *Overlay) Set(file, source string) { o.edited[file] = source }

// InsertAfter adds text after the last occurrence of anchor. An empty anchor is the end of the file.
func (o *Overlay) InsertAfter(file, anchor, text string) {
	o.tb.Helper()
	source := o.Source(file)
	at := strings.LastIndex(source, anchor)
	if at < 0 {
		o.tb.Fatalf("%s no longer contains %q", file, anchor)
	}
	at += len(anchor)
	o.Set(file, source[:at]+text+source[at:])
}

// InsertBefore adds text before anchor, which must occur exactly once.
func (o *Overlay) InsertBefore(file, anchor, text string) {
	o.tb.Helper()
	source := o.Source(file)
	if n := strings.Count(source, anchor); n != 1 {
		o.tb.Fatalf("%s contains %q %d times, want once", file, anchor, n)
	}
	o.Set(file, strings.Replace(source, anchor, text+anchor, 1))
}

// Define changes the value of a constant of the package in dir.
func (o *Overlay) Define(dir, name, value string) {
	o.tb.Helper()
	paths, _ := filepath.Glob(testutil.Path(dir, "*.go")) // the pattern is well-formed
	for _, path := range paths {
		file := dir + "/" + filepath.Base(path)
		source := o.Source(file)
		if strings.HasSuffix(file, "_test.go") || !strings.Contains(source, name) {
			continue
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
		if err != nil {
			o.tb.Fatal(err)
		}
		for node := range ast.Preorder(syntax) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && spec.Names[0].Name == name {
				old := spec.Values[0]
				o.Set(file, source[:old.Pos()-syntax.FileStart]+value+source[old.End()-syntax.FileStart:])
				return
			}
		}
	}
	o.tb.Fatalf("%s no longer has a constant %s", dir, name)
}

// Build builds the main package in dir and writes the program to the absolute path binary.
func (o *Overlay) Build(dir, binary string) {
	o.tb.Helper()
	o.run(dir, "build", "-o", binary)
}

// BuildTest builds the tests of the package in dir with the given build tags, and returns the path of the binary.
func (o *Overlay) BuildTest(dir string, tags ...string) string {
	o.tb.Helper()
	binary := filepath.Join(o.tb.TempDir(), "overlay.test")
	o.run(dir, "test", "-c", "-vet=off", "-tags="+strings.Join(tags, ","), "-o", binary)
	return binary
}

func (o *Overlay) run(dir string, args ...string) {
	o.tb.Helper()
	replace := make(map[string]string)
	for file, source := range o.edited {
		replace[testutil.Path(file)] = filetest.New(o.tb, source)
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		o.tb.Fatal(err)
	}
	cmd := exec.Command("go", append(args, "-buildvcs=false", "-ldflags=-w", "-overlay", filetest.New(o.tb, string(list)))...)
	cmd.Dir = testutil.Path(dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		o.tb.Fatalf("go %s: %v\n%s", args[0], err, out)
	}
}
