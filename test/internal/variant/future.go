package variant

import (
	"net/http"
	"reflect"
	"strconv"
	"testing"

	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/testutil/overlay"
)

// The additions of the future release.
const (
	FutureRoute    = "/gift-wrap" // of a cart: PUT writes the register
	FutureRegister = "gift-wrap"
	FutureValue    = "red paper"
	// FutureNote makes a cart's encoding use a new flag. That deliberately breaks the rule to wait until all nodes are upgraded.
	FutureNote = "from the future"
)

// futureEdits are arguments of [overlay.Overlay.InsertAfter].
var futureEdits = []struct{ file, after, add string }{
	{"gossip/replication/peers.go", "\tMaxWire = ", "1 + "},
	{"crdt/codec.go", "\tflagForgotten\n", "flagFuture\n"},
	{"crdt/codec.go", "\tw.uint(wireVersion)\n", `if note, _ := d.Registers.Get("n"); note == "` + FutureNote + `" { flags |= flagFuture };`},
	{"cart/rules/command.go", "", `
		type Wrap struct{ Update }

		func (Wrap) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
			d := e.event.Touch(e.state)
			e.event.Write(d, "` + FutureRegister + `", "` + FutureValue + `", false)
			return d, nil
		}`},
	{"api/endpoints.go", "import (\n", importOf[replication.Member]() + importOf[http.Request]() + importOf[rules.Step]()},
	{"api/endpoints.go", "var endpoints = []endpoint{\n", `{
		method: "PUT", pattern: cartRoute + "` + FutureRoute + `", audience: cartHolders, since: replication.MaxWire,
		handle: func(s *Server, w http.ResponseWriter, r *http.Request) { s.change(w, r, cartIDOf(r), rules.Step{Command: rules.Wrap{}}) },
	},`},
}

// importOf returns an import of T's package. The path is not a literal, because make module changes it.
func importOf[T any]() string { return strconv.Quote(reflect.TypeFor[T]().PkgPath()) + ";" }

// Future returns a simulated later release, with a higher protocol version, a new route, a new register and a new encoding.
func Future(tb testing.TB) *overlay.Overlay {
	tb.Helper()
	o := overlay.New(tb)
	for _, e := range futureEdits {
		o.InsertAfter(e.file, e.after, e.add)
	}
	return o
}
