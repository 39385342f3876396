package rules

import (
	"context"
	"time"

	"cartd/crdt"
)

// Editor creates the events that change a cart. Its fields give the author, the time and the limits.
type Editor struct {
	Replica   crdt.ReplicaID // author of the events
	Limits    Limits
	Catalogue *Catalogue   // if it and Live are nil, any product may be added
	Live      LiveListings // the shop's endpoint, which takes precedence over Catalogue; may be nil
	Trusted   bool         // the caller is a back end, which may set its own prices and add products not in the catalog

	Clock func() time.Time // source of event timestamps
	Now   Moment           // the time used for expiry decisions

	ContextSize int // target size of a context in bytes; 0 disables checkpoints

	// CaughtUp reports whether this node has the writes of all regions, apart from the most recent ones. A customer
	// cart drops its history only then. If CaughtUp is nil, it never does.
	CaughtUp func() bool
}

// event returns the author's next event in s, with the given timestamp.
func (by Editor) event(s *State, at crdt.Timestamp) crdt.Event {
	event := crdt.Event{Replica: by.Replica, At: at}
	if s.VV.Cutoff() != 0 || KindOf(s) == CustomerCart {
		event.Day = by.Now.today(s)
	}
	return event
}

// Outcome is the result of applying a request to a cart.
type Outcome struct {
	State    *State
	Delta    *crdt.Delta // leads from the old state to State; nil if nothing changed
	Steps    []StepResult
	Replayed bool // all steps had already been executed
}

// ErrBusy is returned if a request was canceled or timed out before it was applied, or if too many writes are already
// waiting for its cart. The cart is unchanged.
var ErrBusy = &Error{
	Reason: NotDurable,
	Detail: "the node or this cart is too busy to apply the request; nothing was changed, so retry later",
}

// Apply applies the steps of a request to s and returns the resulting state and delta; s is not modified. It skips
// steps whose idempotency key shows that they were already executed. If any step is rejected, none is applied. The
// steps must have passed [Limits.CheckBatch].
func (by Editor) Apply(ctx context.Context, s *State, q Request) (Outcome, error) {
	apply := func(s *State) (Outcome, error) { return (&edit{Editor: by, state: s}).run(ctx, &q) }
	if !by.needsRevival(s) {
		return apply(s)
	}
	if err := Unmet(by.Now.Show(s), q); err != nil {
		return Outcome{}, err
	}
	q.IfMatch, q.IfNoneMatch = nil, nil
	return by.revive(s, apply)
}

// Create creates a guest cart that is accessed with token, and applies steps to it. The steps must have passed
// [Limits.CheckNewCart].
func (by Editor) Create(ctx context.Context, currency string, token Token, steps []Step) (Outcome, error) {
	hash := token.hash()
	d := by.begin(crdt.Register{Name: registerCurrency, Value: currency}, crdt.Register{Name: registerToken, Value: string(hash[:])})
	return (&edit{Editor: by, state: applyDelta(new(State), d), delta: d}).run(ctx, &Request{Steps: steps})
}

// begin returns the first event of a new cart, which writes the given registers.
func (by Editor) begin(registers ...crdt.Register) *crdt.Delta {
	event := by.event(&State{Registers: registers}, crdt.Timestamp(0).Next(by.Clock()))
	d := event.Touch(new(State))
	for _, r := range registers {
		event.Write(d, r.Name, r.Value, false)
	}
	d.Lifetime.Created = event.At
	prolong(&d.State, event, d)
	return d
}

// find returns the key and the line that r identifies. If the line was never in the cart, line is nil, and key is
// derived from r's SKU and options, or is "" if r has no SKU.
func (e *edit) find(r LineRef) (key string, line *crdt.Line) {
	switch {
	case r.SKU != "":
		key = lineKey(r.SKU, r.Options)
		// Version 0.1.0 stored SKUs without normalizing them. Such a line is addressed by its stored spelling.
		sku := lineSKU(r.SKU)
		if sku == r.SKU || quantityOf(e.state, key) != 0 {
			return key, e.state.Line(key)
		}
		if len(key) > MaxLineKey || !e.Catalogue.distinguishes(r.SKU, sku, CurrencyOf(e.state)) {
			key = lineKey(sku, r.Options)
		}
		return key, e.state.Line(key)
	case r.ID != (LineID{}):
		line = e.lineByID(r.ID)
		if line != nil {
			return line.Key, line
		}
	}
	return "", nil
}

// findCode returns the discount code that text refers to: text itself if the cart stores exactly that, otherwise text
// trimmed.
func (e *edit) findCode(text string) string {
	if e.state.Members.Has(text) {
		return text
	}
	return Trim(text)
}

// lineByID returns the line with the given id, or nil. The ids of all lines are computed once per request, and again
// after the request adds a line.
func (e *edit) lineByID(id LineID) *crdt.Line {
	if len(e.keys) != len(e.state.Lines) {
		e.keys = make(map[LineID]string, len(e.state.Lines))
		for _, l := range e.state.Lines {
			e.keys[lineIDOf(l.Key)] = l.Key
		}
	}
	key, ok := e.keys[id]
	if !ok {
		return nil
	}
	return e.state.Line(key)
}

var errLineNotFound = &Error{Reason: LineNotFound, Detail: "the cart has no such line item"}
