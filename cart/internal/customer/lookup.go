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

// CartID returns the id of a customer's current cart in a currency, whether or not the cart exists yet.
func (m *Manager) CartID(ctx context.Context, customer, currency string) (rules.ID, error) {
	key, err := m.KeyFor(customer)
	if err := cmp.Or(rules.CheckCurrency(currency), err); err != nil {
		return rules.ID{}, err
	}
	current, err := m.currentCart(ctx, key, customer, currency)
	return current.ID, err
}

// currentCart returns the first generation of a customer's cart that is not erased. Its state is nil if the cart does
// not exist yet.
func (m *Manager) currentCart(ctx context.Context, key *rules.CustomerKey, customer, currency string) (store.Listed, error) {
	for generation := range rules.MaxErasures + 1 {
		id := key.CartID(customer, currency, generation)
		if state, err := m.o.Carts.Peek(ctx, customer, id); state == nil || !state.Erased {
			return store.Listed{ID: id, State: state}, err
		}
	}
	return store.Listed{}, ErrErased
}

// FirstCartID is like CartID, but does no I/O. Its result is outdated if the customer has ever been erased.
func (m *Manager) FirstCartID(customer, currency string) (rules.ID, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return rules.ID{}, err
	}
	return key.CartID(customer, currency, 0), nil
}

// SeenCartID returns the earlier generation of a customer's cart that the encoded context seen belongs to. If there is
// none, it returns current.
func (m *Manager) SeenCartID(customer, currency string, current rules.ID, seen string) rules.ID {
	key, err := m.Key()
	for generation := 0; err == nil && generation < rules.MaxErasures; generation++ {
		id := key.CartID(customer, currency, generation)
		if id == current {
			break
		}
		if _, err := rules.ParseContext(id, seen); err == nil {
			return id
		}
	}
	return current
}

// CurrencyOf returns the currency for which id is one of the customer's cart ids, or [rules.ErrNotFound]. It works from
// the id alone, because the cart may not exist yet or may have been erased.
func (m *Manager) CurrencyOf(ctx context.Context, customer string, id rules.ID) (string, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return "", err
	}
	for generation := range rules.MaxErasures + 1 {
		if currency, ok := key.Currency(id, customer, generation); ok {
			return currency, nil
		}
		// An erasure leaves a tombstone in every currency, so one currency gives the generation. The tombstones arrive
		// in any order, so the search goes one generation further.
		if generation > 0 {
			if state, err := m.o.Carts.Peek(ctx, customer, key.CartID(customer, "EUR", generation-1)); state == nil || !state.Erased {
				return "", cmp.Or[error](err, rules.ErrNotFound)
			}
		}
	}
	return "", rules.ErrNotFound
}

// Carts returns a customer's current carts in all currencies, followed by the guest carts that were merged into them.
func (m *Manager) Carts(ctx context.Context, customer string) ([]store.Listed, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return nil, err
	}
	carts, err := sched.Map(m.scheduler(), sched.FanOut, rules.Currencies(), func(currency string) (store.Listed, error) {
		return m.currentCart(ctx, key, customer, currency)
	})
	if err != nil {
		return nil, err
	}
	carts = m.existing(carts)
	var ids []rules.ID
	for _, c := range carts {
		ids = append(ids, rules.Guests(c.State, time.Time{})...)
	}
	guests, err := sched.Map(m.scheduler(), sched.FanOut, ids, func(id rules.ID) (store.Listed, error) {
		state, err := m.o.Carts.Peek(ctx, "", id)
		return store.Listed{ID: id, State: state}, err
	})
	if err != nil {
		return nil, err
	}
	return append(carts, m.existing(guests)...), nil
}

// existing removes the carts that are missing, erased or due to be purged.
func (m *Manager) existing(carts []store.Listed) []store.Listed {
	now := m.o.Clock.Moment()
	return slices.DeleteFunc(carts, func(c store.Listed) bool { return c.State == nil || c.State.Erased || now.Purged(c.State) })
}
