package rules

import (
	"fmt"
	"slices"
	"time"

	"cartd/crdt"
)

// An old backup can bring a customer's cart back that has been swept and deleted since. Any store or node may join it with her next
// one, and entries have no time that would tell the two apart. So each residence notes in a register when it wrote: what was
// written before a lapse longer than the life of a cart is not shown, and goes with her next write.

// activityPeriod is how often a residence notes that at most. It is less than a cart is kept after it expired.
const activityPeriod = TimeToPurge / 2

// prolong makes an event d of s one that the cart's life is counted from.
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

// lapsed returns the events of a customer's cart that are of an earlier one of its id, or none.
func lapsed(s *State) crdt.VV {
	began := s.Registers.Find(registerCustomer) // last
	if began == nil || between(s.Lifetime.Created, began.Stamp.At) < CustomerTimeToLive {
		return nil
	}
	notes := slices.SortedFunc(slices.Values(s.Registers.WithPrefix(prefixActivity)), func(a, b crdt.Register) int { return b.Stamp.Compare(a.Stamp) })
	active := make(map[crdt.ReplicaID]bool)
	for i := 1; i < len(notes); i++ {
		later := notes[i-1].Stamp
		if active[later.Dot.Replica] = true; between(notes[i].Stamp.At, later.At) > CustomerTimeToLive+activityPeriod {
			return slices.DeleteFunc(slices.Clone(s.VV), func(last crdt.Dot) bool { return active[s.Adopter(last.Replica)] })
		}
	}
	return nil
}

func between(from, to crdt.Timestamp) time.Duration { return to.Time().Sub(from.Time()) }

// dropLapsed returns the event of a replica that takes off what is left of an earlier cart, or nil where that is nothing.
func dropLapsed(s *State, replica crdt.ReplicaID) *crdt.Delta {
	earlier := lapsed(s)
	if len(earlier) == 0 {
		return nil
	}
	d := crdt.Event{Replica: replica, At: s.Lifetime.Updated + 1, Context: earlier, Narrowed: true}.Reset(s, isClientRegister)
	if len(d.Cancelled)+len(d.Registers) == 0 {
		return nil
	}
	return d
}

// withoutLapsed returns what s shows before that event.
func withoutLapsed(s *State) *State {
	d := dropLapsed(s, 0)
	if d == nil {
		return s
	}
	shown := applyDelta(s, d)
	shown.VV = s.VV
	return shown
}
