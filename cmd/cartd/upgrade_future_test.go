package main

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// What a planted future release has, with a MaxWire of its own.
const (
	futureRoute    = "/gift-wrap" // of a cart: PUT writes the register
	futureRegister = "gift-wrap"
	futureValue    = "red paper"
	// futureNote has a cart encoded with a new flag. Against the rule, that waits for nobody.
	futureNote = "from the future"
)

// futureEdits make that release of today's sources: each adds some text after other text, or else at the end of its file.
var futureEdits = []struct{ file, after, add string }{
	{"gossip/replication/member.go", "\tMaxWire = ", "1 + "},
	{"crdt/codec.go", "\tflagForgotten\n", "flagFuture\n"},
	{"crdt/codec.go", "\tw.uint(wireVersion)\n", `if note, _ := d.Registers.Get("n"); note == "` + futureNote + `" { flags |= flagFuture };`},
	{"cart/rules/command.go", "", `
		type Wrap struct{ Update }

		func (Wrap) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
			d := e.event.Touch(e.state)
			e.event.Write(d, "` + futureRegister + `", "` + futureValue + `", false)
			return d, nil
		}`},
	{"cart/released.go", "", "type Wrap = rules.Wrap"},
	{"api/routes.go", "import (\n", strconv.Quote(modulePath()+"/gossip") + ";"},
	{"api/routes.go", "direct, streams := s.guards(o)\n", `
		mux.With(direct...).Put(cartRoute+"` + futureRoute + `", func(w http.ResponseWriter, r *http.Request) {
			s.change(w, r, cartIDOf(r), cart.Step{Command: cart.Wrap{}})
		});`},
	{"api/routes.go", "", `
		func init() {
			asks := func(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "` + futureRoute + `") }
			additions = append(additions, addition{wire: gossip.MaxWire, asks: asks})
		}`},
}

var buildingFuture sync.Mutex

// futureProgram builds that release once, and returns its path.
func futureProgram(t testing.TB) string {
	t.Helper()
	buildingFuture.Lock()
	defer buildingFuture.Unlock()
	program := filepath.Join(binaries.dir, "cartd-future")
	if _, err := os.Stat(program); err == nil {
		return program
	}
	write := func(content []byte) string {
		path := filepath.Join(t.TempDir(), "overlay")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	edited := make(map[string]string)
	for _, e := range futureEdits {
		path := filepath.Join("..", "..", e.file)
		source, err := os.ReadFile(cmp.Or(edited[path], path))
		if err != nil {
			t.Fatal(err)
		}
		at := strings.LastIndex(string(source), e.after)
		if at < 0 {
			t.Fatalf("%s no longer has %q", e.file, e.after)
		}
		edited[path] = write(slices.Insert(source, at+len(e.after), []byte(e.add)...))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": edited})
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-overlay", write(overlay), "-o", program, ".").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return program
}
