package customer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// MergeRequest has the fields of cart.MergeRequest, where they are documented.
type MergeRequest struct {
	Customer   string
	Guest      rules.ID
	Token      *rules.Token
	Context    *rules.Context
	DryRun     bool
	Durability store.Durability
}

// MergeResult has the fields of cart.MergeResult, where they are documented.
type MergeResult struct {
	Cart    rules.ID
	Before  *crdt.State
	State   *crdt.State
	Lines   []rules.MergedLine
	Reached store.Reached
}

// Merge joins a guest cart into the customer's cart, and then marks the guest cart as merged. It is idempotent, even if
// it is repeated at another node.
func (m *Manager) Merge(ctx context.Context, q MergeRequest) (MergeResult, error) {
	guest, into, err := m.checkMerge(ctx, &q)
	if err != nil {
		return MergeResult{}, err
	}
	return m.join(ctx, q, guest, into)
}

// join merges guest, the state of the cart q.Guest, into the customer's cart.
func (m *Manager) join(ctx context.Context, q MergeRequest, guest *crdt.State, into Location) (MergeResult, error) {
	result := MergeResult{Cart: into.ID}
	local := q.Durability.WithRegions(0) // finishMerge waits for the other regions
	written, reached, err := m.o.Carts.WriteAs(ctx, into, local, func(by rules.Editor, from *crdt.State) (rules.Outcome, error) {
		outcome, err := by.Merge(from, q.Guest, guest)
		if err != nil {
			return outcome, err
		}
		result.Before, result.State = from, by.Now.Show(outcome.State)
		result.Lines = rules.ReportMerge(by.Now.Show(from), result.State)
		if q.DryRun {
			return rules.Outcome{State: from}, nil
		}
		return outcome, nil
	})
	if err == nil && !q.DryRun {
		result.State, result.Reached = written, reached
		err = m.finishMerge(ctx, &q, &result)
	}
	if err != nil {
		return MergeResult{}, err
	}
	return result, nil
}

// checkMerge returns the guest cart and the location of the customer cart, or the reason that they cannot be merged.
func (m *Manager) checkMerge(ctx context.Context, q *MergeRequest) (guest *crdt.State, into Location, err error) {
	if _, err = m.KeyFor(q.Customer); err != nil {
		return nil, into, err
	}
	guest, err = m.o.Carts.Inspect(ctx, q.Guest, q.Customer, q.Token, q.Context)
	if err != nil {
		return nil, into, err
	}
	if rules.KindOf(guest) == rules.CustomerCart {
		return nil, into, &rules.Error{Reason: rules.Invalid, Pointer: "/cart_id", Detail: "only a guest cart can be merged"}
	}
	into, err = m.locate(ctx, q.Customer, rules.CurrencyOf(guest))
	if err != nil {
		return nil, into, err
	}
	if target, merged := rules.MergedInto(guest); merged && target != into.ID {
		return nil, into, MergedError(rules.ID{})
	}
	if m.o.Clock.Moment().Expired(guest.Lifetime) {
		return nil, into, clock.ExpiredError(guest.Lifetime)
	}
	return guest, into, nil
}

// finishMerge marks the guest cart after the join has become durable in this region. If other regions must confirm the
// merge, it waits for both carts concurrently, which takes only one round trip.
func (m *Manager) finishMerge(ctx context.Context, q *MergeRequest, result *MergeResult) error {
	if q.Durability.Regions() == 0 {
		return m.markMerged(ctx, q.Guest, result.Cart, q.Durability)
	}
	noChange := func(rules.Editor, *crdt.State) (*crdt.Delta, error) { return nil, nil }
	var joinErr, markErr error
	sched.ForEach(m.scheduler(), 2, 2, func(i int) {
		if i == 0 {
			_, result.Reached, joinErr = m.o.Carts.Amend(ctx, result.Cart, q.Durability, noChange)
		} else {
			markErr = m.markMerged(ctx, q.Guest, result.Cart, q.Durability)
		}
	})
	return cmp.Or(joinErr, markErr)
}

func (m *Manager) markMerged(ctx context.Context, guest, into rules.ID, want store.Durability) error {
	_, _, err := m.o.Carts.Amend(ctx, guest, want, func(by rules.Editor, from *crdt.State) (*crdt.Delta, error) {
		return by.MarkMerged(from, into), nil
	})
	if err == nil || errors.Is(err, rules.ErrNotFound) { // the guest cart was erased meanwhile
		return nil
	}
	return &rules.Error{
		Reason: rules.NotDurable,
		Detail: "the carts are merged, but the guest cart is not closed yet; retry the request",
		Err:    err,
	}
}

// MergedError returns the error for a request to a merged guest cart. Pass the zero id if the caller may not learn
// which cart it was merged into.
func MergedError(into rules.ID) error {
	return &rules.Error{
		Reason:     rules.Merged,
		Detail:     "the cart was merged into a customer's cart; use the customer's cart instead",
		MergedInto: into,
	}
}

// MergeSources returns the carts of the customer from that have not expired, or the reason that they cannot be merged
// into those of the customer into.
func (m *Manager) MergeSources(ctx context.Context, from, into string) (sources []store.Listed, _ error) {
	key, err := m.KeyFor(from)
	switch {
	case err != nil:
		return nil, err
	case from == into:
		return nil, &rules.Error{
			Reason:  rules.Invalid,
			Pointer: "/from_customer_id",
			Detail:  "a customer's carts cannot be merged into themselves",
		}
	}
	carts, err := m.currentCarts(ctx, key, from, whole)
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
