package rules

import "cartd/crdt"

// A customer's cart that another key made goes into her present one as a guest's does, and stays behind as a merged cart. So its
// checkouts and idempotency keys stay hers, an old backup cannot bring it back, and it is erased with her.

// Inherit returns a customer's cart with what she has in that of another key. s is empty where she has none yet.
func (by Editor) Inherit(id ID, s *State, formerID ID, former *State) *State {
	s = by.Swept(s)
	event := crdt.Event{Replica: by.Replica, At: max(s.Lifetime.Updated, former.Lifetime.Updated) + 1}
	d := event.Touch(s)
	d.Lifetime.Created, d.Lifetime.Expires = former.Lifetime.Created, former.Lifetime.Expires
	customer, _ := CustomerOf(former)
	event.Write(d, registerCurrency, CurrencyOf(former), false)
	event.Write(d, registerCustomer, customer, false)
	if KindOf(s) == MergedCart {
		event.Write(d, registerMerged, "", true)
	}
	for _, last := range former.VV {
		switch origin := former.Origin(last.Replica); origin {
		case "":
		case string(id[:]): // it was moved away and comes back: an origin still, but not its own guest
			event.Adopt(d, last.Replica, "former "+origin)
		default:
			event.Adopt(d, last.Replica, origin)
		}
	}
	return by.join(applyDelta(s, d), formerID, former, event.At+1).State
}

// Redirect returns a customer's or a merged cart as one that went into another.
func (by Editor) Redirect(s *State, into ID) *State {
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
	d := event.Touch(s)
	event.Write(d, registerMerged, string(into[:]), false)
	if KindOf(s) == CustomerCart {
		event.Write(d, registerCustomer, "", true)
	}
	return applyDelta(s, d)
}

// Moved reports whether a merged cart was a customer's.
func Moved(s *State) bool {
	return KindOf(s) == MergedCart && s.Registers.Find(registerCustomer) != nil
}

// Swept returns a customer's cart without what has expired or lapsed.
func (by Editor) Swept(s *State) *State {
	if by.Now.Dormant(s) {
		return applyDelta(s, by.Sweep(s))
	}
	if d := dropLapsed(s, by.Replica); d != nil {
		return applyDelta(s, d)
	}
	return s
}
