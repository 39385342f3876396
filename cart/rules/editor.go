package rules

import (
	"context"
	"time"

	"cartd/crdt"
)

// Editor is who changes a cart, when, and within what bounds.
type Editor struct {
	Replica   crdt.ReplicaID // that makes the events
	Limits    Limits
	Catalogue *Catalogue // nil: anything may be added
	Trusted   bool       // a back end: it may add what the catalogue does not have

	// LegacyPricing restores two rules of the first release: shoppers may raise a line priced by a back end, and a set takes the
	// catalog's price unless its line is [LineRef.Required].
	LegacyPricing bool

	Clock func() time.Time // dates the events
	Now   Moment           // judges what is old

	ContextSize int           // bytes that checkpoints keep a context within; 0: none are made
	Wire        func() uint64 // the greatest version that all nodes announce; nil: they know all
}

// Outcome is what a request has made of a cart.
type Outcome struct {
	State    *State
	Delta    *crdt.Delta // that leads to it; nil where nothing has changed
	Steps    []StepResult
	Replayed bool // every step had been executed before
}

// ErrBusy refuses a request whose time ran out before it was applied.
var ErrBusy = &Error{Reason: NotDurable, Detail: "the node is overloaded and the request timed out; nothing was changed, so retry later"}

// Apply applies the steps of a request that were not executed before, all or none. They have passed [Limits.CheckBatch].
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

// Create makes a cart that a token opens, and applies steps to it. They have passed [Limits.CheckNewCart].
func (by Editor) Create(ctx context.Context, currency string, token Token, steps []Step) (Outcome, error) {
	hash := token.hash()
	d := by.begin(crdt.Register{Name: registerCurrency, Value: currency}, crdt.Register{Name: registerToken, Value: string(hash[:])})
	return (&edit{Editor: by, state: applyDelta(new(State), d), delta: d}).run(ctx, &Request{Steps: steps})
}

// begin returns the first event of a cart, which writes registers.
func (by Editor) begin(registers ...crdt.Register) *crdt.Delta {
	event := crdt.Event{Replica: by.Replica, At: crdt.Timestamp(0).Next(by.Clock())}
	d := event.Touch(new(State))
	for _, r := range registers {
		event.Write(d, r.Name, r.Value, false)
	}
	d.Lifetime.Created = event.At
	prolong(&d.State, event, d)
	return d
}
