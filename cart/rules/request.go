package rules

// Request is a list of commands for one cart, and the conditions under which they are applied.
type Request struct {
	Cart        ID
	Context     *Context // the events that the client has seen; nil means all
	IfMatch     []uint64 // the cart must have one of these versions; nil allows any
	IfNoneMatch []uint64 // the cart must have none of these versions
	IfAbsent    bool     // no step's target (its code, its required line, or else the cart) may exist
	Key         string   // optional idempotency key, scoped to this cart
	Steps       []Step
}

// Step is one command of a request.
type Step struct {
	Command Command
	Key     string // optional idempotency key for this command; if empty, Request.Key applies
}

// StepResult is the result of one step.
type StepResult struct {
	Line     LineID // zero if the step affects no line or an unknown one
	Quantity int64  // the line's quantity after the step
	Replayed bool   // the step had already been executed
}
