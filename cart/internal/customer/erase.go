package customer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// UsedElsewhere reports whether something other than the store has erased one of the given cart ids.
type UsedElsewhere = func(ctx context.Context, ids []rules.ID) (bool, error)

// Erase permanently erases a customer's carts and the guest carts that were merged into them. A generation whose carts
// were purged is erased too if used, which may be nil, reports it. After an error, call Erase again.
func (m *Manager) Erase(ctx context.Context, customer string, want store.Durability, used UsedElsewhere) (store.Reached, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return store.Reached{}, err
	}
	for generation := 0; ; generation++ {
		erasures, err := m.eraseGeneration(ctx, key, customer, generation, want)
		if err != nil {
			return store.Reached{}, err
		}
		more, err := m.mayHaveReturned(ctx, key, customer, generation+1, erasures, used)
		last := !more || generation == rules.MaxErasures
		if err != nil || last {
			weakest := max(0, slices.IndexFunc(erasures, func(e erasure) bool { return !e.Database }))
			return erasures[weakest].Reached, err
		}
	}
}

// Tombstones returns the ids under which a customer's erasures have left tombstones, including their markers.
func (m *Manager) Tombstones(ctx context.Context, customer string) (erased []rules.ID, _ error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return nil, err
	}
	for generation := range rules.MaxErasures + 1 {
		ids := append(cartIDs(key, customer, generation), key.MarkerID(customer, generation))
		states, err := m.peekAll(ctx, customer, ids, rules.Outline)
		if err != nil {
			return nil, err
		}
		before := len(erased)
		for i, state := range states {
			if state != nil && state.Erased {
				erased = append(erased, ids[i])
			}
		}
		if len(erased) == before {
			break
		}
	}
	return erased, nil
}

// cartIDs returns the ids of one generation of a customer's carts, in the order of [rules.Currencies].
func cartIDs(key *rules.CustomerKey, customer string, generation int) (ids []rules.ID) {
	for _, currency := range rules.Currencies() {
		ids = append(ids, key.CartID(customer, currency, generation))
	}
	return ids
}

// erasure is the outcome of erasing one cart.
type erasure struct {
	store.Reached
	repeated bool // the cart was already erased
}

// mayHaveReturned reports whether the customer may have used the next generation after an earlier erasure. Checking
// this keeps a retried erasure from using up a generation.
func (m *Manager) mayHaveReturned(
	ctx context.Context, key *rules.CustomerKey, customer string, next int, erasures []erasure, used UsedElsewhere,
) (bool, error) {
	var candidates []rules.ID
	for i, id := range cartIDs(key, customer, next) {
		if erasures[i].repeated {
			candidates = append(candidates, id)
		}
	}
	switch {
	case len(candidates) == 0:
		return false, nil
	case len(candidates) == len(erasures) && !m.o.Carts.CaughtUp():
		return true, nil
	}
	candidates = append(candidates, key.MarkerID(customer, next))
	states, err := m.peekAll(ctx, customer, candidates, rules.Outline)
	found := slices.ContainsFunc(states, func(s *crdt.State) bool { return s != nil })
	decided := found || err != nil
	if decided || used == nil {
		return found, err
	}
	return used(ctx, candidates)
}

// eraseGeneration erases one generation of a customer's carts, and returns an outcome for each currency. A partitioned
// region may have a cart in any of them, so it writes a marker, and erases the carts that exist.
func (m *Manager) eraseGeneration(
	ctx context.Context, key *rules.CustomerKey, customer string, generation int, want store.Durability,
) ([]erasure, error) {
	ids, limit := cartIDs(key, customer, generation), sched.FanOut
	if want.Regions() != 0 { // each erasure waits for a round trip between regions
		limit = len(ids)
	}
	markerID := key.MarkerID(customer, generation)

	// Once the marker exists, any node may erase a cart as a stray. Its guest carts must still become as durable as wanted.
	before := make(map[rules.ID]*crdt.State)
	if want != store.Default {
		states, err := m.peekAll(ctx, customer, ids, rules.Outline)
		if err != nil {
			return nil, err
		}
		for i, state := range states {
			before[ids[i]] = state
		}
	}
	// The marker comes first, so that a cart that the search misses finds it. Other regions confirm it with the carts.
	marker, err := m.eraseCart(ctx, markerID, want.WithRegions(0), nil)
	if err != nil {
		return nil, err
	}
	absent := m.o.Carts.Absent(ctx, ids)
	all, err := sched.Map(m.scheduler(), limit+1, append([]rules.ID{markerID}, ids...), func(id rules.ID) (*erasure, error) {
		if id == markerID && want.Regions() == 0 {
			return &marker, nil
		}
		if slices.Contains(absent, id) {
			return nil, nil
		}
		if state, err := m.o.Carts.Peek(ctx, customer, id); state == nil && id != markerID {
			return nil, err
		}
		e, err := m.eraseCart(ctx, id, want, before[id])
		return &e, err
	})
	if err != nil {
		return nil, err
	}
	marker.Reached = all[0].Reached
	erasures := make([]erasure, len(ids))
	for i, e := range all[1:] {
		erasures[i] = marker
		if e != nil {
			erasures[i].repeated = marker.repeated || e.repeated
			if marker.Database {
				erasures[i].Reached = e.Reached
			}
		}
	}
	return erasures, nil
}

var errNotVisible = &rules.Error{Reason: rules.Unavailable, Detail: "this node cannot confirm yet that the cart is durable; retry"}

// eraseCart erases a customer cart and its guest carts. If the cart does not exist, it only leaves a tombstone. earlier
// is nil, or a state that lists the guest carts in case the cart has been erased since.
func (m *Manager) eraseCart(ctx context.Context, id rules.ID, want store.Durability, earlier *crdt.State) (erasure, error) {
	created, reached, err := m.o.Carts.CreateTombstone(ctx, id, want)
	if err != nil || created {
		return erasure{Reached: reached}, err
	}
	state, err := m.o.Carts.Peek(ctx, "", id)
	if state == nil {
		return erasure{}, cmp.Or[error](err, errNotVisible)
	}
	into := store.Listed{ID: id, State: rules.Outline(state)}
	repeated := state.Erased
	if repeated && earlier != nil {
		into.State = earlier
	}
	guests := rules.Guests(into.State, time.Time{})
	// The guest carts go first, because only the customer cart lists them.
	_, err = sched.Map(m.scheduler(), sched.FanOut, guests, func(guest rules.ID) (store.Reached, error) {
		return m.eraseGuest(ctx, guest, into, want)
	})
	if err != nil {
		return erasure{}, err
	}
	reached, err = m.o.Carts.Erase(ctx, id, want)
	return erasure{reached, repeated}, err
}

// eraseGuest erases a cart that was merged into another, unless it is a customer's cart that has been used again since.
func (m *Manager) eraseGuest(ctx context.Context, id rules.ID, into store.Listed, want store.Durability) (store.Reached, error) {
	state, err := m.o.Carts.Peek(ctx, "", id)
	if state == nil { // the carts of old logins have been purged
		return store.Reached{}, err
	}
	if privacy.UsedAgain(state, into) {
		return store.Reached{}, nil
	}
	if m.o.GuestErased != nil && !state.Erased {
		if err := m.o.GuestErased(ctx, id); err != nil {
			return store.Reached{}, err
		}
	}
	return m.o.Carts.Erase(ctx, id, want)
}
