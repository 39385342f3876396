package customer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Erase permanently erases a customer's carts and the guest carts that were merged into them. It leaves a tombstone in
// every currency, because a partitioned region may have a cart in any of them. After an error, call it again.
func (m *Manager) Erase(ctx context.Context, customer string, want store.Durability) (store.Reached, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return store.Reached{}, err
	}
	for generation := 0; ; generation++ {
		erasures, err := m.eraseAll(ctx, cartIDs(key, customer, generation), want)
		if err != nil {
			return store.Reached{}, err
		}
		more, err := m.mayHaveReturned(ctx, customer, cartIDs(key, customer, generation+1), erasures)
		if err != nil || !more || generation == rules.MaxErasures {
			weakest := max(0, slices.IndexFunc(erasures, func(e erasure) bool { return !e.Database }))
			return erasures[weakest].Reached, err
		}
	}
}

// ErasedCartIDs returns the ids under which a customer's erasures have left tombstones.
func (m *Manager) ErasedCartIDs(ctx context.Context, customer string) ([]rules.ID, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return nil, err
	}
	// A successful erasure covers all currencies, so one of them gives the generation.
	currency := rules.Currencies()[0]
	current, err := m.currentCart(ctx, key, customer, currency)
	if err != nil {
		return nil, err
	}
	var ids []rules.ID
	for generation := 0; key.CartID(customer, currency, generation) != current.ID; generation++ {
		ids = append(ids, cartIDs(key, customer, generation)...)
	}
	return ids, nil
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

// mayHaveReturned reports whether the customer may have created one of the next generation's carts after an earlier
// erasure. Checking this keeps a retried erasure from using up a generation.
func (m *Manager) mayHaveReturned(ctx context.Context, customer string, next []rules.ID, erasures []erasure) (bool, error) {
	var candidates []rules.ID
	for i, e := range erasures {
		if e.repeated {
			candidates = append(candidates, next[i])
		}
	}
	if len(candidates) == len(next) && !m.o.Carts.CaughtUp() {
		return true, nil
	}
	found, err := sched.Map(m.scheduler(), sched.FanOut, candidates, func(id rules.ID) (bool, error) {
		state, err := m.o.Carts.Peek(ctx, customer, id)
		return state != nil, err
	})
	return slices.Contains(found, true), err
}

func (m *Manager) eraseAll(ctx context.Context, ids []rules.ID, want store.Durability) ([]erasure, error) {
	limit := sched.FanOut
	if want.Regions() != 0 { // each erasure waits for a round trip between regions
		limit = len(ids)
	}
	return sched.Map(m.scheduler(), limit, ids, func(id rules.ID) (erasure, error) { return m.eraseCart(ctx, id, want) })
}

var errNotVisible = &rules.Error{Reason: rules.Unavailable, Detail: "this node cannot confirm yet that the cart is durable; retry"}

// eraseCart erases a customer cart and its guest carts. If the cart does not exist, it only leaves a tombstone.
func (m *Manager) eraseCart(ctx context.Context, id rules.ID, want store.Durability) (erasure, error) {
	created, reached, err := m.o.Carts.CreateTombstone(ctx, id, want)
	if err != nil || created {
		return erasure{Reached: reached}, err
	}
	state, err := m.o.Carts.Peek(ctx, "", id)
	if state == nil {
		return erasure{}, cmp.Or[error](err, errNotVisible)
	}
	// The guest carts go first, because only the customer cart lists them.
	_, err = sched.Map(m.scheduler(), sched.FanOut, rules.Guests(state, time.Time{}), func(guest rules.ID) (store.Reached, error) {
		return m.eraseGuest(ctx, guest, want)
	})
	if err != nil {
		return erasure{}, err
	}
	reached, err = m.o.Carts.Erase(ctx, id, want)
	return erasure{reached, state.Erased}, err
}

func (m *Manager) eraseGuest(ctx context.Context, id rules.ID, want store.Durability) (store.Reached, error) {
	state, err := m.o.Carts.Peek(ctx, "", id)
	if state == nil { // the carts of old logins have been purged
		return store.Reached{}, err
	}
	if m.o.GuestErased != nil && !state.Erased {
		if err := m.o.GuestErased(ctx, id); err != nil {
			return store.Reached{}, err
		}
	}
	return m.o.Carts.Erase(ctx, id, want)
}
