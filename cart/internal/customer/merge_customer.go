package customer

import (
	"bytes"
	"context"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// MergeSources returns the carts of the customer from that have not expired, or the reason that they cannot be merged
// into those of the customer into.
func (m *Manager) MergeSources(ctx context.Context, from, into string) (sources []store.Listed, _ error) {
	key, err := m.KeyFor(from)
	switch {
	case err != nil:
		return nil, err
	case !m.o.AllKnow(rules.WireSelling):
		return nil, rules.ErrSellingPending
	case from == into:
		return nil, &rules.Error{
			Reason:  rules.Invalid,
			Pointer: "/from_customer_id",
			Detail:  "a customer's carts cannot be merged into themselves",
		}
	}
	carts, err := m.currentCarts(ctx, key, from)
	now := m.o.Clock.Moment()
	for _, c := range carts {
		if !now.Dormant(c.State) {
			sources = append(sources, store.Listed{ID: c.ID, State: now.Show(c.State)})
		}
	}
	return sources, err
}

// MergeCustomerCart is like Merge, for a cart from MergeSources. A closed cart accepts no merge, which prevents cycles
// among the merges that this node knows of.
func (m *Manager) MergeCustomerCart(ctx context.Context, source store.Listed, customer string, want store.Durability) (MergeResult, error) {
	into, err := m.locate(ctx, customer, rules.CurrencyOf(source.State))
	if err != nil {
		return MergeResult{}, err
	}
	if target, merged := rules.MergedInto(source.State); merged && target != into.ID {
		return MergeResult{}, MergedError(target)
	}
	return m.join(ctx, MergeRequest{Customer: customer, Guest: source.ID, Durability: want}, source.State, into)
}

// breakCycle checks whether concurrent merges have put the merged cart id in a cycle. If so, it reopens the cart of the
// cycle that has the lowest id, which the others' contents then reach as late writes. It reports whether that is id.
func (m *Manager) breakCycle(ctx context.Context, id rules.ID, state *crdt.State, want store.Durability) (reopened bool, _ error) {
	if rules.KindOf(state) != rules.CustomerCart {
		return false, nil
	}
	var chain []rules.ID
	for next, closed := rules.MergedInto(state); ; next, closed = m.o.Clock.Moment().Closed(state) {
		if !closed || slices.Contains(chain, next) {
			return false, nil
		}
		chain = append(chain, next)
		if next == id {
			break
		}
		var err error
		state, err = m.o.Carts.Peek(ctx, "", next)
		if state == nil {
			return false, err
		}
	}
	lowest := slices.MinFunc(chain, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
	_, _, err := m.o.Carts.Amend(ctx, lowest, want, func(by rules.Editor, from *crdt.State) (*crdt.Delta, error) {
		return by.Reopen(from), nil
	})
	return lowest == id, err
}
