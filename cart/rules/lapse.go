package rules

import (
	"fmt"
	"slices"
	"time"

	"cartd/crdt"
)

// An old backup can bring back a customer cart that has since been swept and purged. Any store or node may join it with
// the customer's next cart, which has the same id, and entries have no timestamps to distinguish the two. Each replica
// therefore records in an activity register when it wrote. Content from before a gap in activity longer than a cart's
// lifetime has lapsed: it is hidden, and the next write removes it.

// activityPeriod is the minimum interval at which one replica records in a customer cart that it has written to it. It
// is shorter than the time for which an expired cart is kept.
const activityPeriod = TimeToPurge / 2

// prolong makes the event's delta d restart the time to live of cart s. For a customer cart, it also writes an activity
// register, unless the replica has done so within activityPeriod. lapsed uses these registers to find gaps between
// writes.
func prolong(s *State, event crdt.Event, d *crdt.Delta) {
	if _, ok := CustomerOf(s); !ok {
		d.Lifetime.Expires = crdt.TimestampAt(event.At.Time().Add(TimeToLive))
		return
	}
	d.Lifetime.Expires = crdt.TimestampAt(event.At.Time().Add(CustomerTimeToLive))
	since := crdt.TimestampAt(event.At.Time().Add(-activityPeriod))
	noted := func(r crdt.Register) bool { return r.Stamp.Dot.Replica == event.Replica && r.Stamp.At > since }
	if !slices.ContainsFunc(s.Registers.WithPrefix(prefixActivity), noted) {
		event.Write(d, fmt.Sprintf("%s%08x", prefixActivity, uint32(event.Replica)^uint32(event.At.Time().UnixMilli())), "", false)
	}
}

// lapsed returns the events in a customer cart that belong to an earlier, expired cart with the same id, such as one
// that an old backup brought back. It recognizes them by a gap in activity longer than the cart's time to live, and
// returns nil if there is no such gap.
func lapsed(s *State) crdt.VV {
	began := s.Registers.Find(registerCustomer) // written by the most recent creation of the cart
	if began == nil {
		return nil
	}
	// Lifetime.Created does not reveal an earlier cart, because a backup may have its changes without its creation.
	notes, expired := s.Registers.WithPrefix(prefixActivity), crdt.TimestampAt(began.Stamp.At.Time().Add(-CustomerTimeToLive))
	if !slices.ContainsFunc(notes, func(r crdt.Register) bool { return r.Stamp.At <= expired }) {
		return nil
	}
	notes = slices.SortedFunc(slices.Values(notes), func(a, b crdt.Register) int { return b.Stamp.Compare(a.Stamp) })
	active := make(map[crdt.ReplicaID]bool)
	for i := 1; i < len(notes); i++ {
		later := notes[i-1].Stamp
		active[later.Dot.Replica] = true
		if between(notes[i].Stamp.At, later.At) > CustomerTimeToLive+activityPeriod {
			return slices.DeleteFunc(slices.Clone(s.VV), func(last crdt.Dot) bool { return active[s.Adopter(last.Replica)] })
		}
	}
	return nil
}

func between(from, to crdt.Timestamp) time.Duration { return to.Time().Sub(from.Time()) }

// dropLapsed returns an event that removes the content of an earlier cart with the same id, or nil if there
// is no such content.
func (by Editor) dropLapsed(s *State) *crdt.Delta {
	earlier := lapsed(s)
	if len(earlier) == 0 {
		return nil
	}
	event := by.event(s, s.Lifetime.Updated+1)
	event.Context, event.Narrowed = earlier, true
	d := event.Reset(s, endsWithCart)
	if len(d.Cancelled)+len(d.Registers) == 0 {
		return nil
	}
	return d
}

// withoutLapsed returns s without the content left from an earlier, expired customer cart with the same id. The version
// vector is unchanged.
func withoutLapsed(s *State) *State {
	d := Editor{}.dropLapsed(s)
	if d == nil {
		return s
	}
	shown := applyDelta(s, d)
	shown.VV = s.VV
	return shown
}
