package rules

import "cartd/crdt"

// A customer's cart is merged into another customer's like a guest cart, and gets the same mark. But it remains a
// customer cart, because its id is used again: it is closed until it expires, and [Editor.Sweep] then removes the mark
// together with the contents.

// Closed returns the cart that s was merged into, and false if s is in use. Unlike [MergedInto], it ignores the mark of
// a customer cart that has expired since.
func (m Moment) Closed(s *State) (into ID, ok bool) {
	into, ok = MergedInto(s)
	if !ok || KindOf(s) != CustomerCart {
		return into, ok
	}
	if m.Dormant(s) {
		return ID{}, false
	}
	return MergedInto(withoutLapsed(s))
}

// Reopen returns the event that removes the mark from a merged customer cart, or nil if it has none.
func (by Editor) Reopen(s *State) *crdt.Delta {
	if _, merged := MergedInto(s); !merged || KindOf(s) != CustomerCart {
		return nil
	}
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	event.Retract(d, *s.Registers.Find(registerMerged))
	return d
}

// endsWithCart reports whether a register of a customer cart is removed once the cart has expired.
func endsWithCart(r crdt.Register) bool { return isClientRegister(r) || r.Name == registerMerged }
