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
var ErrBusy = &Error{Reason: NotDurable, Detail: "more is asked of the node than it keeps up with: nothing was changed"}

// Apply applies the steps of a request that were not executed before, all or none. They have passed [Limits.CheckBatch].
func (by Editor) Apply(ctx context.Context, s *State, q Request) (Outcome, error) {
	return (&edit{Editor: by, state: s}).run(ctx, &q)
}

// Create makes a cart that a token opens, and applies steps to it. They have passed [Limits.CheckNewCart].
func (by Editor) Create(ctx context.Context, currency string, token Token, steps []Step) (Outcome, error) {
	event, empty := crdt.Event{Replica: by.Replica, At: crdt.Timestamp(0).Next(by.Clock())}, new(State)
	d := event.Touch(empty)
	hash := token.hash()
	event.Write(d, registerCurrency, currency, false)
	event.Write(d, registerToken, string(hash[:]), false)
	d.Lifetime = crdt.Lifetime{Created: event.At, Updated: event.At, Expires: crdt.TimestampAt(event.At.Time().Add(TimeToLive))}
	return (&edit{Editor: by, state: after(empty, d), delta: d}).run(ctx, &Request{Steps: steps})
}
