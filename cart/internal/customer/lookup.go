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
// cart exists. It keeps only what reduce returns for each.
func (m *Manager) currentCarts(
	ctx context.Context, key *rules.CustomerKey, customer string, reduce reducer,
) (carts []store.Listed, _ error) {
	currencies := rules.Currencies()
	for generation := 0; len(currencies) > 0; generation++ {
		if generation > rules.MaxErasures {
			return nil, ErrErased
		}
		var ids []rules.ID
		for _, currency := range currencies {
			ids = append(ids, key.CartID(customer, currency, generation))
		}
		states, err := m.peekAll(ctx, customer, append(ids, key.MarkerID(customer, generation)), reduce)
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

// reducer returns the part of a state that a caller needs. A customer's carts need not fit in memory together.
type reducer = func(*crdt.State) *crdt.State

// peekAll returns the reduced state of each cart, or nil for a cart that does not exist. customer is empty unless the ids were
// derived from it, in which case few of the carts exist.
func (m *Manager) peekAll(ctx context.Context, customer string, ids []rules.ID, reduce reducer) ([]*crdt.State, error) {
	var absent []rules.ID
	if customer != "" {
		absent = m.o.Carts.Absent(ctx, ids)
	}

	return sched.Map(m.scheduler(), sched.FanOut, ids, func(id rules.ID) (*crdt.State, error) {
		if slices.Contains(absent, id) {
			return nil, nil
		}
		state, err := m.o.Carts.Peek(ctx, customer, id)
		if state == nil {
			return nil, err
		}
		return reduce(state), err
	})
}

func whole(s *crdt.State) *crdt.State { return s }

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

// Outlines returns the [rules.Outline] of a customer's current carts in all currencies, followed by those of the guest carts
// that were merged into them.
func (m *Manager) Outlines(ctx context.Context, customer string) ([]store.Listed, error) {
	key, err := m.KeyFor(customer)
	if err != nil {
		return nil, err
	}
	carts, err := m.currentCarts(ctx, key, customer, m.outline)
	if err != nil {
		return nil, err
	}

	var ids []rules.ID
	for _, c := range carts {
		ids = append(ids, rules.Guests(c.State, time.Time{})...)
	}
	guests, err := m.peekAll(ctx, "", ids, m.outline)
	if err != nil {
		return nil, err
	}
	for i, id := range ids {
		carts = append(carts, store.Listed{ID: id, State: guests[i]})
	}

	return slices.DeleteFunc(carts, func(c store.Listed) bool { return c.State == nil || c.State.Erased || c.State == purged }), nil
}

// purged replaces the outline of a cart that is due to be purged, because only the whole state shows that.
var purged = new(crdt.State)

func (m *Manager) outline(s *crdt.State) *crdt.State {
	if !s.Erased && m.o.Clock.Moment().Purged(s) {
		return purged
	}
	return rules.Outline(s)
}

// cartsPerLoad is how many whole carts [Manager.Load] holds at a time.
const cartsPerLoad = 8

// Load calls visit with the whole state of each cart, in order. It skips the carts that are missing, erased or due to be purged.
func (m *Manager) Load(ctx context.Context, ids []rules.ID, visit func(store.Listed) error) error {
	for some := range slices.Chunk(ids, cartsPerLoad) {
		limited, cancel := m.scheduler().WithTimeout(ctx, m.o.Timeout)
		states, err := m.peekAll(limited, "", some, whole)
		cancel()
		if err != nil {
			return err
		}

		for i, state := range states {
			if state == nil || state.Erased || m.o.Clock.Moment().Purged(state) {
				continue
			}
			if err := visit(store.Listed{ID: some[i], State: state}); err != nil {
				return err
			}
		}
	}
	return nil
}
