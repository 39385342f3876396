package customer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// CartID returns the id of a customer's current cart in a currency, whether or not the cart exists yet.
func (m *Manager) CartID(ctx context.Context, customer, currency string) (rules.ID, error) {
	cart, err := m.locate(ctx, customer, currency)
	return cart.ID, err
}

// Location is the result of a search for a customer's current cart.
type Location struct {
	ID                 rules.ID
	Customer, Currency string
	Missing            bool // neither the cart nor an erasure marker was found
}

func (m *Manager) locate(ctx context.Context, customer, currency string) (Location, error) {
	key, err := m.KeyFor(customer)
	if err := cmp.Or(rules.CheckCurrency(currency), err); err != nil {
		return Location{}, err
	}
	for generation := range rules.MaxErasures + 1 {
		id := key.CartID(customer, currency, generation)
		state, err := m.o.Carts.Peek(ctx, customer, id)
		erased := state != nil && state.Erased
		if state == nil && err == nil {
			erased, err = m.isMarked(ctx, key, customer, generation)
		}
		if !erased {
			return Location{id, customer, currency, state == nil}, err
		}
	}
	return Location{}, ErrErased
}

// currentCarts returns the first generation of a customer's cart that is not erased, for each currency in which that
// cart exists.
func (m *Manager) currentCarts(ctx context.Context, key *rules.CustomerKey, customer string) (carts []store.Listed, _ error) {
	currencies := rules.Currencies()
	for generation := 0; len(currencies) > 0; generation++ {
		if generation > rules.MaxErasures {
			return nil, ErrErased
		}
		var ids []rules.ID
		for _, currency := range currencies {
			ids = append(ids, key.CartID(customer, currency, generation))
		}
		states, err := m.peekAll(ctx, customer, append(ids, key.MarkerID(customer, generation)))
		if err != nil {
			return nil, err
		}
		var erased []string
		for i, id := range ids {
			switch state := cmp.Or(states[i], states[len(ids)]); {
			case state == nil:
			case state.Erased:
				erased = append(erased, currencies[i])
			default:
				carts = append(carts, store.Listed{ID: id, State: state})
			}
		}
		currencies = erased
	}
	return carts, nil
}

func (m *Manager) peekAll(ctx context.Context, customer string, ids []rules.ID) ([]*crdt.State, error) {
	return sched.Map(m.scheduler(), sched.FanOut, ids, func(id rules.ID) (*crdt.State, error) { return m.o.Carts.Peek(ctx, customer, id) })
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
		// Tombstones arrive in any order, so the search goes one generation further than they prove.
		if generation > 0 {
			if erased, err := m.isErased(ctx, key, customer, generation-1); !erased {
				return "", cmp.Or[error](err, rules.ErrNotFound)
			}
		}
	}
	return "", rules.ErrNotFound
}

// isErased reports whether a generation was erased. An erasure without a marker leaves a tombstone in every currency.
func (m *Manager) isErased(ctx context.Context, key *rules.CustomerKey, customer string, generation int) (bool, error) {
	state, err := m.o.Carts.Peek(ctx, customer, key.CartID(customer, "EUR", generation))
	if erased := state != nil && state.Erased; erased || err != nil {
		return erased, err
	}
	return m.isMarked(ctx, key, customer, generation)
}

// CurrencyOfNew is like CurrencyOf, for a cart that does not exist. It returns [ErrErased] if a marker forbids creating
// the cart.
func (m *Manager) CurrencyOfNew(ctx context.Context, customer string, id rules.ID) (string, error) {
	currency, err := m.CurrencyOf(ctx, customer, id)
	if err != nil {
		return "", err
	}
	if marker, ok := m.MarkerOf(customer, currency, id); ok {
		if state, err := m.o.Carts.Peek(ctx, customer, marker); state != nil || err != nil {
			return "", cmp.Or[error](err, ErrErased)
		}
	}
	return currency, nil
}

// Carts returns a customer's current carts in all currencies, followed by the guest carts that were merged into them.
func (m *Manager) Carts(ctx context.Context, customer string) ([]store.Listed, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return nil, err
	}
	carts, err := m.currentCarts(ctx, key, customer)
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
