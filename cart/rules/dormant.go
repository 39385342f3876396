package rules

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/crdt"
)

// A customer's cart id is reused when the customer returns. An expired customer cart is therefore shown as empty
// instead of ending, and is purged only after a replicated event has emptied it. Otherwise a replica that purges later
// would resurrect the old lines in the customer's next cart.

// TimeToSweep is how long after its expiry a customer cart is emptied by [Editor.Sweep]. That is one day before it is
// purged.
const TimeToSweep = TimeToPurge / 7 * 6

// Dormant reports whether s is a customer cart that has expired or does not exist yet.
func (m Moment) Dormant(s *State) bool {
	return (len(s.VV) == 0 || m.Expired(s.Lifetime)) && KindOf(s) == CustomerCart
}

// Show returns the state that clients see. For an expired customer cart, that is an empty placeholder. For any other
// cart it is s, without content that an old backup brought back from an earlier customer cart with the same id.
func (m Moment) Show(s *State) *State {
	if len(s.VV) == 0 || !m.Dormant(s) {
		return withoutLapsed(s)
	}
	kept := slices.DeleteFunc(slices.Clone(s.Registers), func(r crdt.Register) bool { return endsWithCart(r) || r.Name >= registerSwept })
	return &State{VV: s.VV, Lifetime: s.Lifetime, Registers: append(kept, placeholderMark)}
}

// placeholderMark is the last register of the empty placeholder state that Show returns for an expired cart.
var placeholderMark = crdt.Register{Name: registerSwept}

// StandsIn reports whether s is an empty placeholder for a customer cart that has expired ([Moment.Show]) or does not
// exist yet ([Blank]), as opposed to a real state.
func StandsIn(s *State) bool {
	return len(s.Registers) > 0 && (len(s.VV) == 0 || s.Registers[len(s.Registers)-1] == placeholderMark)
}

// isClientRegister reports whether a cart register holds client data, which logins, resets and expiry act on.
func isClientRegister(r crdt.Register) bool {
	switch r.Name {
	case registerNote, registerEmail, registerShippingAddress, registerBillingAddress, registerShippingOption:
		return true
	}
	return strings.HasPrefix(r.Name, prefixMetadata)
}

func (by Editor) needsRevival(s *State) bool {
	return by.Now.Dormant(s) || by.dropLapsed(s) != nil
}

// revive applies write to a customer cart that does not exist yet or has expired content, which clients do not see. It
// first creates the cart or removes that content. If write changes nothing, the outcome is s unchanged; otherwise its
// delta contains the whole new state.
func (by Editor) revive(s *State, write func(*State) (Outcome, error)) (Outcome, error) {
	var revived *State
	switch {
	case len(s.VV) == 0:
		revived = applyDelta(new(State), by.begin(s.Registers...))
	case by.Now.Dormant(s):
		revived = applyDelta(s, by.Sweep(s))
	default:
		revived = applyDelta(s, by.dropLapsed(s))
	}
	made, err := write(revived)
	switch {
	case err != nil:
	case made.Delta == nil:
		made.State = s
	default: // send the whole state, because other replicas may have purged the delta's base
		made.Delta = &crdt.Delta{State: *made.State}
	}
	return made, err
}

// Sweep returns the event that empties an expired customer cart. It does not extend the cart's lifetime.
func (by Editor) Sweep(s *State) *crdt.Delta {
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Reset(s, endsWithCart)
	event.Write(d, registerSwept, strconv.FormatInt(by.Now.UnixMilli(), 10), false)
	return d
}

// PurgeTime returns the time from which [TimeToPurge] is counted for a cart: its expiry, or a later time if a customer
// cart was swept late. ok is false if the cart must not be purged: it is erased, has no expiry, or is a customer cart
// that [Editor.Sweep] has not left empty since it expired.
func PurgeTime(s *State) (expired crdt.Timestamp, ok bool) {
	if _, ok := CustomerOf(s); !ok {
		return s.Lifetime.Expires, s.Lifetime.Expires != 0 && !s.Erased
	}
	text, swept := s.Registers.Get(registerSwept)
	if !swept || s.Weight().Entries > 0 || len(s.Members) > 0 {
		return 0, false
	}
	milliseconds, _ := strconv.ParseInt(text, 10, 64) // cannot fail: only Sweep writes this register
	at := time.UnixMilli(milliseconds)
	if crdt.TimestampAt(at) < s.Lifetime.Expires { // the customer has returned since the sweep
		return 0, false
	}
	return max(s.Lifetime.Expires, crdt.TimestampAt(at.Add(-TimeToSweep))), true
}
