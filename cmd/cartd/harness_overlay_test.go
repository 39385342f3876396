package main

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

// overlay builds a cartd from edited sources, so that the product needs no switch for what only tests want.
type overlay struct {
	t      testing.TB
	edited map[string]string // the copies, by the paths of their originals
}

func newOverlay(t testing.TB) overlay { return overlay{t, make(map[string]string)} }

func (o overlay) source(path string) string {
	return filetest.Content(o.t, cmp.Or(o.edited[path], path))
}

// insert adds text after the last occurrence of other text, which is the end of the file where that is empty.
func (o overlay) insert(file, after, add string) {
	o.t.Helper()
	path := filepath.Join("..", "..", file)
	source := o.source(path)
	at := strings.LastIndex(source, after)
	if at < 0 {
		o.t.Fatalf("%s no longer has %q", file, after)
	}
	at += len(after)
	o.edited[path] = filetest.New(o.t, source[:at]+add+source[at:])
}

// define gives another value to a constant of the package in a folder.
func (o overlay) define(folder, name, value string) {
	o.t.Helper()
	paths, _ := filepath.Glob(filepath.Join("..", "..", folder, "*.go")) // the pattern is well-formed
	for _, path := range paths {
		source := o.source(path)
		if strings.HasSuffix(path, "_test.go") || !strings.Contains(source, name) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			o.t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) == 1 && spec.Names[0].Name == name {
				old := spec.Values[0]
				o.edited[path] = filetest.New(o.t, source[:old.Pos()-file.FileStart]+value+source[old.End()-file.FileStart:])
				return
			}
		}
	}
	o.t.Fatalf("%s no longer has a constant %s", folder, name)
}

// build writes the program to a path.
func (o overlay) build(program string) {
	o.t.Helper()
	list, err := json.Marshal(map[string]any{"Replace": o.edited})
	if err != nil {
		o.t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-overlay", filetest.New(o.t, string(list)), "-o", program, ".").CombinedOutput(); err != nil {
		o.t.Fatalf("go build: %v\n%s", err, out)
	}
}
