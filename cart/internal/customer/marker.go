package customer

import (
	"context"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// An erasure marker is one tombstone that ends a generation of a customer's carts in all currencies. Carts that exist
// get tombstones of their own, so requests look for the marker only if a cart is missing.
//
// A stray is a cart of a marked generation that the erasure did not find: it was in a partitioned region or a backup,
// or was being created. A marker does not reveal its customer, so the search starts from the carts. Each is checked
// when it is created or arrives from another node, after the store first saves it, and by [Manager.Audit].

// isMarked reports whether a generation of a customer's carts has an erasure marker.
func (m *Manager) isMarked(ctx context.Context, key *rules.CustomerKey, customer string, generation int) (bool, error) {
	marker, err := m.o.Carts.Peek(ctx, customer, key.MarkerID(customer, generation))
	return marker != nil, err
}

// MarkerOf returns the id of the marker that would erase a customer's cart, and false if id is not the id of that
// customer's cart in that currency.
func (m *Manager) MarkerOf(customer, currency string, id rules.ID) (rules.ID, bool) {
	key, err := m.Key()
	for generation := 0; err == nil && generation <= rules.MaxErasures; generation++ {
		if key.CartID(customer, currency, generation) == id {
			return key.MarkerID(customer, generation), true
		}
	}
	return rules.ID{}, false
}

// Appeared schedules a check for an erasure marker if state is the beginning or the whole of a customer cart. It does
// not block, and the caller may hold any lock.
func (m *Manager) Appeared(id rules.ID, state *crdt.State) {
	if customer, ok := rules.CustomerOf(state); ok && m.o.Key != nil {
		m.enqueue(repair{cart: id, kind: stray, delay: repairDelay, customer: customer, currency: rules.CurrencyOf(state)})
	}
}

// eraseStray erases a customer cart if its generation has a marker.
func (m *Manager) eraseStray(r repair) error {
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), m.o.Timeout)
	defer cancel()
	m.repairs.release(r.key())
	_, err := m.eraseIfMarked(ctx, r.cart, r.customer, r.currency, store.Default)
	return err
}

// eraseIfMarked is eraseStray with a choice of durability. It reports whether it found a marker.
func (m *Manager) eraseIfMarked(ctx context.Context, id rules.ID, customer, currency string, want store.Durability) (marked bool, _ error) {
	markerID, ok := m.MarkerOf(customer, currency, id)
	if !ok {
		return false, nil
	}
	if marker, err := m.o.Carts.Peek(ctx, "", markerID); marker == nil { // not only the store: the marker may be unsaved
		return false, err
	}
	if m.o.GuestErased != nil { // it may have checkouts from before the ledger had the marker
		if err := m.o.GuestErased(ctx, id); err != nil {
			return true, err
		}
	}
	_, err := m.eraseCart(ctx, id, want, nil)
	return true, err
}
