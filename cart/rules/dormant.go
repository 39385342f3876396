package rules

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/crdt"
)

// The id of a customer's cart comes back with her. So it does not end when it expires, but is shown empty, and is not deleted
// before an event has made it so: else a replica that deletes it later would bring its lines into her next one.

// TimeToSweep is how long after its expiry a customer's cart is emptied by [Editor.Sweep]: a day before it is deleted.
const TimeToSweep = TimeToPurge / 7 * 6

// Dormant reports whether s is a customer's cart that has expired, or that there is not yet.
func (m Moment) Dormant(s *State) bool {
	return (len(s.VV) == 0 || m.Expired(s.Lifetime)) && KindOf(s) == CustomerCart
}

// Show returns what clients see of a cart: s itself, unless it is a customer's with something that has expired.
func (m Moment) Show(s *State) *State {
	if len(s.VV) == 0 || !m.Dormant(s) {
		return withoutLapsed(s)
	}
	kept := slices.DeleteFunc(slices.Clone(s.Registers), func(r crdt.Register) bool { return isClientRegister(r) || r.Name >= registerSwept })
	return &State{VV: s.VV, Lifetime: s.Lifetime, Registers: append(kept, placeholderMark)}
}

// standInMark is the last register of what Show makes up.
var placeholderMark = crdt.Register{Name: registerSwept}

// StandsIn reports whether s is what [Moment.Show] or [Blank] made up.
func StandsIn(s *State) bool {
	return len(s.Registers) > 0 && (len(s.VV) == 0 || s.Registers[len(s.Registers)-1] == placeholderMark)
}

// ofShopper reports whether a register of a cart has what a client wrote.
func isClientRegister(r crdt.Register) bool {
	return r.Name == registerNote || r.Name == registerEmail || strings.HasPrefix(r.Name, prefixMetadata)
}

func (by Editor) needsRevival(s *State) bool {
	return by.Now.Dormant(s) || dropLapsed(s, by.Replica) != nil
}

// wake makes a cart what it is shown as, and has a write applied to that. One that changes nothing leaves it as it was.
func (by Editor) revive(s *State, write func(*State) (Outcome, error)) (Outcome, error) {
	var revived *State
	switch {
	case len(s.VV) == 0:
		revived = applyDelta(new(State), by.begin(s.Registers...))
	case by.Now.Dormant(s):
		revived = applyDelta(s, by.Sweep(s))
	default:
		revived = applyDelta(s, dropLapsed(s, by.Replica))
	}
	made, err := write(revived)
	switch {
	case err != nil:
	case made.Delta == nil:
		made.State = s
	default: // all of it, for others may have deleted what it builds on
		made.Delta = &crdt.Delta{State: *made.State}
	}
	return made, err
}

// Sweep returns the event that empties a customer's cart which has expired. It does not prolong its life.
func (by Editor) Sweep(s *State) *crdt.Delta {
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
	d := event.Reset(s, isClientRegister)
	event.Write(d, registerSwept, strconv.FormatInt(by.Now.UnixMilli(), 10), false)
	return d
}

// PurgeTime returns from when on [TimeToPurge] runs for a cart, unless it is not to be deleted as it is.
func PurgeTime(s *State) (expired crdt.Timestamp, ok bool) {
	if _, ok := CustomerOf(s); !ok {
		return s.Lifetime.Expires, s.Lifetime.Expires != 0 && !s.Erased
	}
	text, swept := s.Registers.Get(registerSwept)
	if !swept || s.Weight().Entries > 0 || len(s.Members) > 0 {
		return 0, false
	}
	milliseconds, _ := strconv.ParseInt(text, 10, 64) // only Sweep writes it
	at := time.UnixMilli(milliseconds)
	if crdt.TimestampAt(at) < s.Lifetime.Expires { // she has been back since
		return 0, false
	}
	return max(s.Lifetime.Expires, crdt.TimestampAt(at.Add(-TimeToSweep))), true
}
