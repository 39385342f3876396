package main

import (
	"os"
	"path/filepath"
	"strconv"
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
	o := newOverlay(t)
	for _, e := range futureEdits {
		o.insert(e.file, e.after, e.add)
	}
	o.build(program)
	return program
}
