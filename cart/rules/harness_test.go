package rules

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"cartd/crdt"
)

// shop holds the settings under which a test edits carts. All fields are optional.
type shop struct {
	Limits    Limits
	Catalogue func() *Catalogue
	Now       func() time.Time
}

// client edits one cart and holds its state.
type client struct {
	t       testing.TB
	shop    shop
	id      ID
	replica crdt.ReplicaID
	state   *State
}

func newReplicaID() crdt.ReplicaID { return crdt.ReplicaID(rand.Uint64()) }

// clientOf returns a client for a cart in the given state.
func clientOf(t testing.TB, s shop, state *State) *client {
	return &client{t, s, ID{1}, newReplicaID(), state}
}

// create returns a client for a new cart in EUR.
func create(t testing.TB, s shop, commands ...Command) *client {
	t.Helper()
	c := clientOf(t, s, nil)
	made, err := c.editor().Create(t.Context(), "EUR", Token{}, stepsOf(commands))
	if err != nil {
		t.Fatalf("Create: %v", err)
	}
	c.state = made.State
	return c
}

func (c *client) editor() Editor {
	e := Editor{Replica: c.replica, Limits: cmp.Or(c.shop.Limits, DefaultLimits), Clock: time.Now, ContextSize: DefaultContextSize}
	if c.shop.Now != nil {
		e.Clock = c.shop.Now
	}
	if c.shop.Catalogue != nil {
		e.Catalogue = c.shop.Catalogue()
	}
	e.Now.Time = e.Clock()
	return e
}

func (c *client) try(q Request) (Outcome, error) { return c.tryAs(c.editor(), q) }

// tryAs executes a request, and checks that another replica would reach the same state from its delta.
func (c *client) tryAs(e Editor, q Request) (Outcome, error) {
	if err := e.Limits.CheckBatch(q.Steps); err != nil {
		return Outcome{}, err
	}
	q.Cart = c.id
	o, err := e.Apply(c.t.Context(), c.state, q)
	if err != nil || o.Delta == nil {
		return o, err
	}
	if StandsIn(c.state) {
		c.state = new(State)
	}
	sent, err := crdt.DecodeDelta(crdt.AppendDelta(nil, o.Delta))
	if err != nil || !bytes.Equal(crdt.AppendState(nil, applyDelta(c.state, sent)), crdt.AppendState(nil, o.State)) {
		c.t.Fatalf("the delta of %+v does not reproduce the state: %v", q.Steps, err)
	}
	c.state = o.State
	return o, nil
}

// backEnd executes commands as a trusted caller.
func (c *client) backEnd(commands ...Command) {
	c.t.Helper()
	e := c.editor()
	e.Trusted = true
	if _, err := c.tryAs(e, Request{Steps: stepsOf(commands)}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *client) read() *State { return c.state }

func wantReplayed(t *testing.T, o Outcome, replayed bool) {
	t.Helper()
	if o.Replayed != replayed {
		t.Errorf("got Replayed = %v, want the opposite", o.Replayed)
	}
}

type clock struct{ now time.Time }

func newClock() *clock                   { return &clock{time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)} }
func (c *clock) Now() time.Time          { return c.now }
func (c *clock) advance(d time.Duration) { c.now = c.now.Add(d) }

// author creates states as another node would, without limits.
type author struct {
	t       testing.TB
	replica crdt.ReplicaID
	now     time.Time
}

func (a author) editor() Editor {
	return Editor{Replica: a.replica, Limits: Limits{Lines: 1 << 30, Quantity: 1 << 60}, Now: Moment{Time: a.now}, Clock: func() time.Time { return a.now }}
}

func (a author) must(o Outcome, err error) *State {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	return o.State
}

// create returns the state of a new cart in EUR.
func (a author) create(token Token) *State {
	return a.must(a.editor().Create(context.Background(), "EUR", token, nil))
}

// apply returns s after the commands.
func (a author) apply(s *State, commands ...Command) *State {
	return a.must(a.editor().Apply(context.Background(), s, Request{Steps: stepsOf(commands)}))
}

// addOnes returns s after n adds of one unit to line A, applied as a single delta.
func (a author) addOnes(s *State, n int) *State {
	a.t.Helper()
	seq := s.VV.Get(a.replica)
	at := s.Lifetime.Updated + 1
	d := &crdt.Delta{State: State{VV: crdt.VV{{Replica: a.replica, Seq: seq + uint64(n)}}, Lifetime: crdt.Lifetime{Updated: at}}}
	if seq > 0 {
		d.Base = crdt.VV{{Replica: a.replica, Seq: seq}}
	}
	l := &crdt.Line{Key: "A", First: at}
	for i := range n {
		l.Counter = append(l.Counter, crdt.Entry{Dot: crdt.Dot{Replica: a.replica, Seq: seq + 1 + uint64(i)}, N: 1})
	}
	d.Lines = []*crdt.Line{l}
	result, err := s.Apply(d)
	if err != nil {
		a.t.Fatal(err)
	}
	return result
}

func stepsOf(commands []Command) []Step {
	var steps []Step
	for _, command := range commands {
		steps = append(steps, Step{Command: command})
	}
	return steps
}

// do executes commands that must succeed.
func (c *client) do(commands ...Command) Outcome {
	c.t.Helper()
	return c.request(Request{Steps: stepsOf(commands)})
}

// keyed executes commands under an idempotency key. They must succeed.
func (c *client) keyed(key string, commands ...Command) Outcome {
	c.t.Helper()
	return c.request(Request{Key: key, Steps: stepsOf(commands)})
}

func (c *client) request(q Request) Outcome {
	c.t.Helper()
	r, err := c.try(q)
	if err != nil {
		c.t.Fatalf("Execute(%+v): %v", q.Steps, err)
	}
	return r
}

// wantRejected executes commands that must be rejected with the given reason.
func (c *client) wantRejected(reason Reason, commands ...Command) {
	c.t.Helper()
	_ = c.rejection(reason, commands...)
}

// rejection is like wantRejected, but also returns the error.
func (c *client) rejection(reason Reason, commands ...Command) *Error {
	c.t.Helper()
	_, err := c.try(Request{Steps: stepsOf(commands)})
	return errorWithReason(c.t, err, reason)
}

// want checks the cart's lines, in the format of linesOf.
func (c *client) want(lines string) {
	c.t.Helper()
	if got := linesOf(c.read()); got != lines {
		c.t.Fatalf("got cart %q, want %q", got, lines)
	}
}

// contextOf returns the context of a client that was shown s.
func (c *client) contextOf(s *State) *Context {
	c.t.Helper()
	var v View
	v.Read(c.id, s, DefaultLimits)
	x, err := ParseContext(c.id, string(v.AppendContext(nil, maxContext)))
	if err != nil {
		c.t.Fatalf("ParseContext: %v", err)
	}
	return x
}

// wantReason checks that err is an Error with the given reason.
func wantReason(t testing.TB, err error, reason Reason) {
	t.Helper()
	_ = errorWithReason(t, err, reason)
}

// errorWithReason is like wantReason, but also returns the error.
func errorWithReason(t testing.TB, err error, reason Reason) *Error {
	t.Helper()
	var e *Error
	if !errors.As(err, &e) || e.Reason != reason {
		t.Fatalf("got error %v, want reason %s", err, reason)
	}
	return e
}

// linesOf formats the lines of s in display order, as in "A=2 B(size:M)=1".
func linesOf(s *State) string {
	var v View
	v.Read(ID{}, s, DefaultLimits)
	text := ""
	for i := range v.Lines {
		l := &v.Lines[i]
		if i > 0 {
			text += " "
		}
		text += l.SKU
		for name, value := range l.Options() {
			text += "(" + name + ":" + value + ")"
		}
		text += fmt.Sprintf("=%d", l.Quantity)
	}
	return text
}

func bySKU(sku string, options ...Pair) LineRef { return LineRef{SKU: sku, Options: options} }

// byID is like bySKU, but identifies the line by its id.
func byID(sku string, options ...Pair) LineRef {
	return LineRef{ID: lineIDOf(lineKey(sku, options))}
}

func addN(sku string, n int64) Add { return Add{Line: bySKU(sku), Quantity: n} }

func setN(sku string, n int64) Set { return Set{Line: bySKU(sku), Quantity: n} }

func remove(sku string) Remove { return Remove{bySKU(sku)} }

func decrement(sku string, n int64) Decrement {
	return Decrement{Line: bySKU(sku), Quantity: n}
}

// selling returns a catalog with the given prices in EUR.
func selling(t testing.TB, prices map[string]int64) func() *Catalogue {
	products := make(map[string][]Details)
	for sku, amount := range prices {
		products[sku] = []Details{{UnitPrice: &Money{amount, "EUR"}}}
	}
	c := catalogOf(t, products)
	return func() *Catalogue { return c }
}
