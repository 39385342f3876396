package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Request is a list of commands for one cart. They are applied in order, and atomically.
type Request struct {
	Cart        rules.ID
	Access      Access
	Context     *rules.Context   // the version that the client has seen; nil means the latest
	IfMatch     []uint64         // if not nil, the cart must have one of these versions
	IfNoneMatch []uint64         // the cart must have none of these versions
	IfAbsent    bool             // each step's target must not exist: its code, its line, or otherwise the cart
	Key         string           // the idempotency key, scoped to the cart; optional
	Durability  store.Durability // to reach before the request is acknowledged
	Steps       []rules.Step
}

// commands returns the part of q that package rules needs.
func (q *Request) commands() rules.Request {
	return rules.Request{
		Cart: q.Cart, Context: q.Context, IfMatch: q.IfMatch, IfNoneMatch: q.IfNoneMatch, IfAbsent: q.IfAbsent, Key: q.Key, Steps: q.Steps,
	}
}

// Result is the outcome of a [Request].
type Result struct {
	State    *crdt.State // the durable state after all steps
	Before   *crdt.State // the state before the steps; nil if they created the cart
	Steps    []rules.StepResult
	Replayed bool // every step had already been executed
	Reached  store.Reached
}
