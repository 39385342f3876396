package rules

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"cartd/crdt"
)

// MergedInto returns the id of the customer cart that s was merged into, and false if s was not merged.
func MergedInto(s *State) (ID, bool) {
	value, _ := s.Registers.Get(registerMerged)
	return idOf(value)
}

// OriginOf returns the guest cart in which event d of the customer cart s was created. ok is false if it did not come
// from a guest cart.
func OriginOf(s *State, d crdt.Dot) (guest ID, ok bool) { return idOf(s.Origin(d.Replica)) }

func idOf(value string) (id ID, ok bool) {
	copy(id[:], value)
	return id, len(value) == len(id)
}

// Guests returns the guest carts that were merged into the customer cart s at or after since, most recent first.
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

// guestIDs holds the operation ids that the steps of a request would have in recently merged guest carts. They differ
// from cart to cart because an operation id is derived from the cart id.
type guestIDs [][]OperationID // indexed by cart, most recent first, then by step

// twinGuests is the number of most recently merged guest carts for which an operation also records the id that it would
// have there (its twin id). It reflects how many devices one person uses at a time.
const twinGuests = 3

func (e *edit) guestIDs(q *Request) (all guestIDs) {
	hasClientKey := q.Key != "" && !KeyDrawn(q.Key)
	if q.ownKeys || !hasClientKey && !slices.ContainsFunc(q.Steps, func(s Step) bool { return s.Key != "" }) {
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

// adopt lets a request be recognized as a retry of one that a guest cart executed before its login merge. If s has
// recorded a step's idempotency key only under the operation id of a guest cart, adopt replaces the step's element of
// ids with that operation id.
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

// twins returns the operation ids that a step would have in up to twinGuests merged guest carts, to be recorded as
// spent when the step is executed. A guest cart may have executed the same step on a node whose change has not arrived
// yet. When it arrives, it matches a spent record and does not count. twins returns nil for removals and for steps
// under a node-generated key.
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
