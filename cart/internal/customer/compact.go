package customer

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// compact takes the next step of a customer cart's compaction, if this node can.
func (m *Manager) compact(r repair) {
	// Loading the cart would queue it again, and so repeat a failure without end.
	defer m.repairs.release(r.key())
	if !m.o.KnowsCluster() || !m.o.Carts.CaughtUp() {
		return
	}
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), m.o.Timeout)
	defer cancel()
	if err := m.compactCart(ctx, r.cart); err != nil && !errors.Is(err, rules.ErrNotFound) {
		m.o.Logger.Debug("cannot compact a customer cart; retrying after its next change", "cart", r.cart.String(), "error", err)
	}
}

func (m *Manager) compactCart(ctx context.Context, id rules.ID) error {
	state, err := m.o.Carts.Peek(ctx, "", id)
	if state == nil || !m.o.Clock.Moment().CompactionDue(state) {
		return err
	}
	var keep []rules.ID
	guests := m.o.Clock.Moment().OldGuests(state)
	if len(guests) > 0 {
		keep, err = m.o.ForgettingGuests(ctx, state, guests)
		if err != nil {
			return err
		}
	}
	_, _, err = m.o.Carts.Amend(ctx, id, store.Default, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
		if !slices.Equal(by.Now.OldGuests(state), guests) {
			return nil, nil
		}
		return by.Compact(state, keep...), nil
	})
	return err
}
