package rules

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"cartd/crdt"
)

// MergedInto returns the customer's cart that a guest's went into.
func MergedInto(s *State) (ID, bool) {
	value, _ := s.Registers.Get(registerMerged)
	return idOf(value)
}

// OriginOf returns the guest's cart that an event in a customer's came from.
func OriginOf(s *State, d crdt.Dot) (guest ID, ok bool) { return idOf(s.Origin(d.Replica)) }

func idOf(value string) (id ID, ok bool) {
	copy(id[:], value)
	return id, len(value) == len(id)
}

// Guests returns the carts that went into a customer's since a time, the latest first.
func Guests(s *State, since time.Time) (guests []ID) {
	origins := s.Registers.WithPrefix(crdt.OriginPrefix)
	if len(origins) == 0 {
		return nil
	}
	mergedAt, from := make(map[ID]crdt.Timestamp), crdt.TimestampAt(since)
	for _, r := range origins {
		if id, ok := idOf(r.Value); ok && r.Stamp.At >= from {
			if _, known := mergedAt[id]; !known {
				guests = append(guests, id)
			}
			mergedAt[id] = max(mergedAt[id], r.Stamp.At)
		}
	}
	slices.SortFunc(guests, func(a, b ID) int { return cmp.Or(cmp.Compare(mergedAt[b], mergedAt[a]), bytes.Compare(a[:], b[:])) })
	return guests
}

// guestIDs are the ids that the steps of a request would have had in the guests' carts that came lately: an id is derived from its cart.
type guestIDs [][]OperationID // by cart, the latest first, then by step

// twinGuests is for how many of these carts an operation records its twin: the devices that one person uses at a time.
const twinGuests = 3

func (e *edit) guestIDs(q *Request) (all guestIDs) {
	if (q.Key == "" || KeyDrawn(q.Key)) && !slices.ContainsFunc(q.Steps, func(s Step) bool { return s.Key != "" }) {
		return nil
	}
	for _, guest := range Guests(e.state, e.Now.Add(-RetryWindow)) {
		there := *q
		there.Cart = guest
		_, ids := there.operationIDs()
		all = append(all, ids)
	}
	return all
}

// adopt gives each step whose key the cart knows only from a guest's the id that it has there.
func (all guestIDs) adopt(s *State, ids []OperationID) {
	known := func(id OperationID) bool { return len(s.Operations.WithPrefix(id[:operationPrefix])) > 0 }
	for _, there := range all {
		for i, id := range there {
			if known(id) && !known(ids[i]) {
				ids[i] = id
			}
		}
	}
}

// twins returns the ids to be recorded as spent beside a step that is executed. A guest's cart may have executed it too, at a
// node that has not told yet: when that arrives it has a spent alias, and does not count.
func (all guestIDs) twins(q *Request, step int) (ids []OperationID) {
	if len(all) == 0 || q.stepKind(step) == kindGeneratedKey || removes(q.Steps[step].Command) {
		return nil
	}
	for _, there := range all[:min(len(all), twinGuests)] {
		if there[step] != (OperationID{}) {
			ids = append(ids, there[step])
		}
	}
	return ids
}
