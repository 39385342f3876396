package rules

import (
	"cartd/crdt"
)

// Command is one change that a caller asks for. It becomes one event.
type Command interface {
	// check returns what is out of range whatever the cart.
	check(limits Limits) faults
	// about returns the line that the command is about; the zero LineRef is none.
	target() LineRef
	// apply makes the delta of the event, or nil where there is nothing to do. key is that of the
	// line it is about, or "" where there is none or its id is of no line that ever was in the
	// cart; present is whether the line is in it.
	apply(e *edit, key string, present bool) (*crdt.Delta, error)
	// append appends the command's canonical form to b.
	append(b []byte) []byte
}

// LineRef names a line: by its id, or by product where SKU is not empty.
type LineRef struct {
	ID      LineID
	SKU     string
	Options []Pair
	// Required refuses the command with LineNotFound where the line is not in the cart. Else set
	// assigns, and what takes off does nothing.
	Required bool
}

// Add adds units to a line. n adds of one unit and an add of n are the same.
type Add struct {
	Line     LineRef
	Quantity int64
	Details
}

// Set sets the quantity of a line to Quantity, or removes it where that is 0.
type Set struct {
	Line     LineRef
	Quantity int64
	Details
}

// Decrement takes units off a line, which goes where none are left.
type Decrement struct {
	Line     LineRef
	Quantity int64
}

// Remove takes the line off the cart, as far as the caller has seen it.
type Remove struct{ Line LineRef }

// Clear removes all lines, as far as the caller has seen them.
type Clear struct{}

// Reset is Clear, and takes off codes, note, e-mail address and metadata as well.
type Reset struct{}

// Describe writes the metadata of a line.
type Describe struct {
	Line LineRef
	Details
}

// PutCode enters a discount code.
type PutCode struct{ Code string }

// RemoveCode takes a discount code off, as far as the caller has seen it.
type RemoveCode struct{ Code string }

// Update writes what is known about the whole cart. A nil pointer leaves a field as it is, and a
// pointer to nil deletes it, as does a blank address.
type Update struct {
	Note, Email **string
	Metadata    MetadataPatch
}

// Touch changes nothing, but prolongs the life of a cart and records the operation id that it comes under.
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

// removes reports whether a command is one of the ways to say that lines are to go.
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
	return d, e.writeLineDetails(d, key, c.Details, present, e.LegacyPricing && !c.Line.Required)
}

func (c Decrement) apply(e *edit, key string, present bool) (*crdt.Delta, error) {
	if !e.needsEvent(present) {
		return nil, nil
	}
	return e.event.Decrement(e.state, key, c.Quantity), nil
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
	// The new member takes the place of those there are, seen or not, so that they do not pile up under a context that never
	// moves. The first of each replica stays: whoever was shown the code has seen one of these, and is offered it by that.
	event := e.event
	event.Narrowed = false
	d := event.Insert(e.state, e.findCode(c.Code))
	if len(e.state.Members) < maxMembers {
		d.Cancelled = repeatedMembers(e.state, d.Cancelled)
	}
	return d, nil
}

// repetitions returns those of some members that follow one of the same replica which counts.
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
	if !e.needsEvent(c.Note != nil || c.Email != nil || !c.Metadata.Empty()) {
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
		e.event.Write(d, registerEmail, c.address(), c.address() == "")
	}
	c.Metadata.write(e.state.Registers, write)
	return d, nil
}

// address returns the e-mail address that the update writes, or nothing.
func (c Update) address() string {
	if c.Email == nil {
		return ""
	}
	return Trim(valueOf(*c.Email))
}
