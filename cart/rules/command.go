package rules

import (
	"slices"

	"cartd/crdt"
)

// Command is one requested edit of a cart. It becomes at most one event.
type Command interface {
	// check validates the values that do not depend on the cart's state.
	check(limits Limits) faults
	// target returns the line that the command affects, or the zero LineRef if it affects no single line.
	target() LineRef
	// apply returns the delta of the command's event, or nil if there is nothing to do. key is the key of the target
	// line. It is "" if the command has no target, or if the target id matches no line that the cart ever had. present
	// reports whether the line is currently in the cart.
	apply(e *edit, key string, present bool) (*crdt.Delta, error)
	// append appends the command's canonical form to b.
	append(b []byte) []byte
}

// LineRef identifies a line by SKU and options or, if SKU is empty, by ID.
type LineRef struct {
	ID      LineID
	SKU     string
	Options []Pair
	// Required makes the command fail with LineNotFound if the line is not in the cart. Without it, a set creates the
	// line, and a decrement or removal does nothing.
	Required bool
}

// Add adds units to a line. Adding one unit n times is equivalent to adding n units once.
type Add struct {
	Line     LineRef
	Quantity int64
	Details
}

// Set sets the quantity of a line, replacing the units that the caller has seen. Concurrently added units stay. A
// quantity of 0 is the same as [Remove].
type Set struct {
	Line     LineRef
	Quantity int64
	Details
}

// Decrement subtracts units from a line, and removes the line if none are left. Concurrently added units stay, and so
// does at least one unit of a concurrent [Set] that arrived first.
type Decrement struct {
	Line     LineRef
	Quantity int64
}

// Remove removes the units of a line that the caller has seen. Concurrently added units stay.
type Remove struct{ Line LineRef }

// Clear removes the units of all lines that the caller has seen. Concurrently added units stay.
type Clear struct{}

// Reset is like [Clear], but also removes the discount codes and everything that [Update] sets.
type Reset struct{}

// Describe updates the details of a line, such as its price or metadata, without changing its quantity. It cannot
// bring back a line that was removed.
type Describe struct {
	Line LineRef
	Details
}

// PutCode adds a discount code.
type PutCode struct{ Code string }

// RemoveCode removes a discount code if the caller has seen it. A concurrent [PutCode] wins.
type RemoveCode struct{ Code string }

// Update changes the fields of the cart itself. A nil pointer leaves a field unchanged, and a pointer to nil deletes
// it. A blank email address or shipping option also deletes the field.
type Update struct {
	Note, Email **string
	Metadata    MetadataPatch

	ShippingAddress, BillingAddress **Address
	ShippingOption                  **string
}

// Touch changes no content. It extends the cart's lifetime and records the step's operation id.
type Touch struct{}

func (c Add) target() LineRef        { return c.Line }
func (c Set) target() LineRef        { return c.Line }
func (c Decrement) target() LineRef  { return c.Line }
func (c Remove) target() LineRef     { return c.Line }
func (c Clear) target() LineRef      { return LineRef{} }
func (c Describe) target() LineRef   { return c.Line }
func (c PutCode) target() LineRef    { return LineRef{} }
func (c RemoveCode) target() LineRef { return LineRef{} }
func (c Update) target() LineRef     { return LineRef{} }

func (Touch) target() LineRef { return LineRef{} }
func (Reset) target() LineRef { return LineRef{} }

// removes reports whether a command removes lines: Remove, Clear, Reset, or a Set to 0.
func removes(c Command) bool {
	switch c := c.(type) {
	case Remove, Clear, Reset:
		return true
	case Set:
		return c.Quantity == 0
	}
	return false
}

func (Touch) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	return e.event.Touch(e.state), nil
}

func (c Add) apply(e *edit, key string, present bool) (*crdt.Delta, error) {
	if key == "" {
		return nil, errLineNotFound
	}
	d := e.event.Add(e.state, key, c.Quantity)
	return d, e.writeLineDetails(d, key, c.Details, present, !c.Line.Required)
}

func (c Set) apply(e *edit, key string, present bool) (*crdt.Delta, error) {
	if c.Quantity == 0 {
		return Remove{c.Line}.apply(e, key, present)
	}
	if key == "" {
		return nil, errLineNotFound
	}
	d := e.event.Assign(e.state, key, c.Quantity)
	return d, e.writeLineDetails(d, key, c.Details, present, false)
}

func (c Remove) apply(e *edit, key string, present bool) (*crdt.Delta, error) {
	if !e.needsEvent(present) {
		return nil, nil
	}
	return e.event.Remove(e.state, key), nil
}

func (c Clear) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	if !e.needsEvent(countLines(e.state) > 0) {
		return nil, nil
	}
	return e.event.Clear(e.state), nil
}

func (Reset) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	d := e.event.Reset(e.state, isClientRegister)
	if !e.needsEvent(len(d.Cancelled)+len(d.Registers) > 0) {
		return nil, nil
	}
	return d, nil
}

func (c Describe) apply(e *edit, key string, _ bool) (*crdt.Delta, error) {
	if key == "" {
		return nil, errLineNotFound
	}
	if !e.needsEvent(!c.Details.empty()) {
		return nil, nil
	}
	d := e.event.Touch(e.state)
	return d, c.write(e, d, key)
}

func (c PutCode) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	// The new OR-set member replaces the code's existing members even if the client has not seen them, so that they do
	// not accumulate under a stale context. Each replica's first member stays: a client that was shown the code has
	// seen one of those, and its offer relies on that member to include the code.
	event := e.event
	event.Narrowed = false
	d := event.Insert(e.state, e.findCode(c.Code))
	if len(e.state.Members) < maxMembers {
		d.Cancelled = repeatedMembers(e.state, d.Cancelled)
	}
	return d, nil
}

// repeatedMembers returns those of members, the dots of one discount code's additions, that are redundant because an
// earlier one from the same replica still counts in s.
func repeatedMembers(s *State, members crdt.Dots) (later crdt.Dots) {
	entered := make(map[crdt.ReplicaID]bool)
	for _, d := range members {
		if entered[d.Replica] {
			later = append(later, d)
		} else {
			entered[d.Replica] = s.Counts(d)
		}
	}
	return later
}

func (c RemoveCode) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	code := e.findCode(c.Code)
	if !e.needsEvent(e.state.Members.Has(code)) {
		return nil, nil
	}
	return e.event.Discard(e.state, code), nil
}

func (c Update) apply(e *edit, _ string, _ bool) (*crdt.Delta, error) {
	if !e.needsEvent(c.setsDelivery() || c.Note != nil || c.Email != nil || !c.Metadata.Empty()) {
		return nil, nil
	}
	d := e.event.Touch(e.state)
	write := func(name string, value *string) {
		e.event.Write(d, name, valueOf(value), value == nil)
	}
	if c.Note != nil {
		write(registerNote, *c.Note)
	}
	if c.Email != nil {
		email := trimmed(c.Email)
		e.event.Write(d, registerEmail, email, email == "")
	}
	if c.ShippingAddress != nil {
		write(registerShippingAddress, (*c.ShippingAddress).normalized().encode())
	}
	if c.BillingAddress != nil {
		write(registerBillingAddress, (*c.BillingAddress).normalized().encode())
	}
	if c.ShippingOption != nil {
		option := trimmed(c.ShippingOption)
		e.event.Write(d, registerShippingOption, option, option == "")
	}
	c.Metadata.write(e.state.Registers, write)
	return d, nil
}

// setsDelivery reports whether the update changes an address or the shipping option.
func (c Update) setsDelivery() bool {
	return c.ShippingAddress != nil || c.BillingAddress != nil || c.ShippingOption != nil
}

// trimmed returns the trimmed text that a field of an [Update] writes, or "" if it writes none.
func trimmed(field **string) string {
	if field == nil {
		return ""
	}
	return Trim(valueOf(*field))
}

var (
	errPrecondition = &Error{
		Reason: PreconditionFailed,
		Detail: "the cart has changed and no longer matches If-Match; read it again and retry",
	}
	errUnchanged = &Error{Reason: PreconditionFailed, Detail: "the cart's current version matches If-None-Match"}
	errPresent   = &Error{Reason: PreconditionFailed, Detail: "If-None-Match is *, but the target of the request already exists"}
)

// Unmet returns a [PreconditionFailed] error if the cart does not meet the request's IfMatch, IfNoneMatch or IfAbsent
// condition, and nil otherwise.
func Unmet(s *State, q Request) error { return (&edit{state: s}).unmet(&q) }

func (e *edit) unmet(q *Request) error {
	if q.IfMatch != nil && !slices.Contains(q.IfMatch, Version(e.state)) {
		return errPrecondition
	}
	if q.IfAbsent {
		if len(q.Steps) == 0 || slices.ContainsFunc(q.Steps, e.present) {
			return errPresent
		}
	}
	if len(q.IfNoneMatch) > 0 && slices.Contains(q.IfNoneMatch, Version(e.state)) {
		return errUnchanged
	}
	return nil
}

// present reports whether the target of a step exists, for [Request.IfAbsent]. The target is the step's discount code,
// or its line if that is [LineRef.Required]. For any other step it is the cart itself, and the result is true.
func (e *edit) present(s Step) bool {
	switch c := s.Command.(type) {
	case PutCode:
		return e.state.Members.Has(e.findCode(c.Code))
	case RemoveCode:
		return e.state.Members.Has(e.findCode(c.Code))
	}
	target := s.Command.target()
	_, line := e.find(target)
	return !target.Required || line != nil && e.state.Quantity(line) > 0
}

// Request is a list of commands for one cart, and the conditions under which they are applied.
type Request struct {
	Cart        ID
	Context     *Context // the events that the client has seen; nil means all
	IfMatch     []uint64 // the cart must have one of these versions; nil allows any
	IfNoneMatch []uint64 // the cart must have none of these versions
	IfAbsent    bool     // no step's target (its code, its required line, or else the cart) may exist
	Key         string   // optional idempotency key, scoped to this cart
	Steps       []Step

	ownKeys bool // the steps are no retries of a merged guest cart's, even if their keys are equal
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
