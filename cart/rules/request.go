package rules

// Request is a list of commands for one cart, and the conditions under which they are applied.
type Request struct {
	Cart        ID
	Context     *Context // what the client has seen; nil: everything
	IfMatch     []uint64 // versions, one of which the cart must have; nil: any
	IfNoneMatch []uint64 // versions that it must not have
	IfAbsent    bool     // what a step is for must not be there: the code, the line that it requires, or else the cart
	Key         string   // names the request across its retries, in this cart; empty: none
	Steps       []Step
}

// Step is a command of a request.
type Step struct {
	Command Command
	Key     string // names the command across its retries, in this cart; empty: by Request.Key
}

// StepResult is what became of a step.
type StepResult struct {
	Line     LineID // zero where the step was about no line, or none that is known
	Quantity int64  // of that line after the step
	Replayed bool   // it had been executed before
}
