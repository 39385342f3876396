package mutation

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const root = "../.."

// build compiles the simulation once, with all bugs in it. The variable PLANTED names the one that is at work.
func build(t *testing.T) (binary string) {
	dir := t.TempDir()
	replace := map[string]string{}
	for path, source := range plantAll(t) {
		replace[path] = filepath.Join(dir, strconv.Itoa(len(replace))+".go")
		write(t, replace[path], []byte(source))
	}
	overlay, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "sim.test")
	writeJSON(t, overlay, map[string]any{"Replace": replace})
	if out, err := exec.Command("go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", binary, "../sim").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return binary
}

// plantAll returns the sources that are changed or added, by their paths.
func plantAll(t *testing.T) map[string]string {
	sources := map[string]string{}
	insertions := map[string][]insertion{}
	var constants []string
	for _, b := range slices.Concat(bugs, bugsBetweenRegions, bugsOfCustomers) {
		path, source := b.find(t)
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		sources[path] = source
		sources[filepath.Join(filepath.Dir(path), "planted.go")] = "package " + file.Name.Name + `; import "os"; var plantedBug = os.Getenv("PLANTED")`
		if assignment, ok := strings.CutPrefix(b.new, "const "); ok {
			constants = append(constants, b.old, strings.Replace(b.old, "const", "var", 1))
			insertions[path] = append(insertions[path], insertion{len(source), "func init() {" + b.guard(assignment) + "}\n"})
		} else {
			insertions[path] = append(insertions[path], b.detour(t, file, source))
		}
	}
	for path, all := range insertions {
		slices.SortStableFunc(all, func(a, b insertion) int { return b.at - a.at })
		source := sources[path]
		for _, in := range all {
			source = source[:in.at] + in.text + source[in.at:]
		}
		sources[path] = strings.NewReplacer(constants...).Replace(source)
	}
	return sources
}

type insertion struct {
	at   int
	text string
}

// detour returns a first statement for the function that the bug is in, which runs a faulty copy of its body instead.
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

// find returns the one file that has what the bug is planted in. Of tests, only the simulation's own are looked at.
func (b *bug) find(t *testing.T) (path, source string) {
	found := 0
	err := filepath.WalkDir(filepath.Join(root, b.folder), func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") && filepath.Base(filepath.Dir(file)) != "sim" {
			return err
		}
		text, err := os.ReadFile(file)
		if n := strings.Count(string(text), b.old); n > 0 {
			path, source, found = file, string(text), found+n
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if found != 1 {
		t.Fatalf("%s has %d times what the bug is planted in, not once: %q", b.folder, found, b.old)
	}
	return path, source
}

func write(t *testing.T, path string, content []byte) {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeJSON(t *testing.T, path string, value any) {
	text, err := json.MarshalIndent(value, "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, append(text, '\n'))
}

// TestBugsFitTheSources tells at once, and without a build, when a line was changed that a bug is planted in.
func TestBugsFitTheSources(t *testing.T) { plantAll(t) }
