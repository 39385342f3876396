package rules

// After the customer key changes, a cart whose id came from the old key is merged into the customer's current cart like
// a guest cart, and remains as a merged cart. Its checkouts and idempotency keys thus stay with the customer, an old
// backup cannot resurrect it, and it is erased with the customer.

// Inherit returns the customer cart s, whose id is id, merged with former, the same customer's cart under another
// [CustomerKey]. s is an empty state if the customer has no cart under the current key.
func (by Editor) Inherit(id ID, s *State, formerID ID, former *State) *State {
	s = by.Swept(s)
	event := by.event(former, max(s.Lifetime.Updated, former.Lifetime.Updated)+1)
	d := event.Touch(s)
	d.Lifetime.Created, d.Lifetime.Expires = former.Lifetime.Created, former.Lifetime.Expires
	customer, _ := CustomerOf(former)
	event.Write(d, registerCurrency, CurrencyOf(former), false)
	event.Write(d, registerCustomer, customer, false)
	if KindOf(s) == MergedCart {
		event.Write(d, registerMerged, "", true)
	}
	for last := range former.VV.Latest() {
		switch origin := former.Origin(last.Replica); origin {
		case "":
		case string(id[:]): // these events return to their original cart, which must not become its own guest
			event.Adopt(d, last.Replica, "former "+origin)
		default:
			event.Adopt(d, last.Replica, origin)
		}
	}
	return by.join(applyDelta(s, d), formerID, former, event.At+1).State
}

// Redirect returns s, a customer cart or a merged cart, marked as merged into the cart with id into.
func (by Editor) Redirect(s *State, into ID) *State {
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	event.Write(d, registerMerged, string(into[:]), false)
	if KindOf(s) == CustomerCart {
		event.Write(d, registerCustomer, "", true)
	}
	return applyDelta(s, d)
}

// Moved reports whether s used to be a customer cart, and was merged into the customer's new cart after a change of the
// [CustomerKey].
func Moved(s *State) bool {
	return KindOf(s) == MergedCart && s.Registers.Find(registerCustomer) != nil
}

// Swept returns the customer cart s emptied by a new event if it has expired. Otherwise, it returns s without any
// content left from an earlier, expired cart with the same id.
func (by Editor) Swept(s *State) *State {
	if by.Now.Dormant(s) {
		return applyDelta(s, by.Sweep(s))
	}
	if d := by.dropLapsed(s); d != nil {
		return applyDelta(s, d)
	}
	return s
}
