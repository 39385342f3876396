package cart

import (
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Request is a list of commands for one cart, which are applied in order, all or none.
type Request struct {
	Cart        rules.ID
	Access      Access
	Context     *rules.Context   // what the client has seen; nil: everything
	IfMatch     []uint64         // versions, one of which the cart must have; nil: any
	IfNoneMatch []uint64         // versions that it must not have
	IfAbsent    bool             // what a step is for must not be there: the code, the line that it requires, or else the cart
	Key         string           // names the request across its retries, in this cart; empty: none
	Durability  store.Durability // that it is to have before it is acknowledged
	Steps       []rules.Step
}

// commands returns what the rules have to know of a request.
func (q *Request) commands() rules.Request {
	return rules.Request{
		Cart: q.Cart, Context: q.Context, IfMatch: q.IfMatch, IfNoneMatch: q.IfNoneMatch, IfAbsent: q.IfAbsent, Key: q.Key, Steps: q.Steps,
	}
}

// Result is the answer to a request.
type Result struct {
	State    *crdt.State // durable, and after all steps
	Before   *crdt.State // that the steps found; nil where they made the cart
	Steps    []rules.StepResult
	Replayed bool // every step had been executed before
	Reached  store.Reached
}
