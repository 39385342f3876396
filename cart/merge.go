package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// MergeRequest asks for a guest's cart to go into that of a customer in the same currency.
type MergeRequest struct {
	Customer   string
	Guest      rules.ID
	Token      *rules.Token   // of the guest's cart
	Context    *rules.Context // what the client has seen of it, or nil
	DryRun     bool           // tell what would be, and change nothing
	Durability store.Durability
}

// MergeResult is the customer's cart after a merge. That of a dry run has events that there are not: nobody may get its context.
type MergeResult struct {
	Cart    rules.ID
	Before  *crdt.State // as the merge found it
	State   *crdt.State
	Lines   []rules.MergedLine
	Reached store.Reached
}

// Merge joins a guest's cart into a customer's, and then marks it as merged. It may be repeated, anywhere, with the same outcome.
func (s *Service) Merge(ctx context.Context, q MergeRequest) (MergeResult, error) {
	guest, into, err := s.mergeable(ctx, &q)
	if err != nil {
		return MergeResult{}, err
	}
	result := MergeResult{Cart: into}
	written, err := s.writeOrBegin(ctx, &Request{Cart: into, Access: Access{Customer: q.Customer}, Durability: q.Durability & store.Database},
		func(by rules.Editor, hers *crdt.State) (rules.Outcome, error) {
			made, err := by.Merge(hers, q.Guest, guest)
			if err != nil {
				return made, err
			}
			result.Before, result.State = hers, by.Now.Show(made.State)
			result.Lines = rules.ReportMerge(by.Now.Show(hers), result.State)
			if q.DryRun {
				return rules.Outcome{State: hers}, nil
			}
			return made, nil
		})
	if !q.DryRun {
		if result.State, result.Reached = written.State, written.Reached; err == nil {
			err = s.finishMerge(ctx, &q, &result)
		}
		s.answered(result.Reached, err)
	}
	if err != nil {
		return MergeResult{}, err
	}
	return result, nil
}

// mergeable returns the guest's cart of a merge and the id of the customer's, or why there is to be none.
func (s *Service) mergeable(ctx context.Context, q *MergeRequest) (guest *crdt.State, into rules.ID, err error) {
	if _, err = s.keyFor(q.Customer); err != nil {
		return nil, into, err
	}
	if guest, err = s.Inspect(ctx, q.Guest, Access{Customer: q.Customer, Token: q.Token}, q.Context); err != nil {
		return nil, into, err
	}
	if rules.KindOf(guest) == rules.CustomerCart {
		return nil, into, &rules.Error{Reason: rules.Invalid, Pointer: "/cart_id", Detail: "only a guest's cart can be merged"}
	}
	if into, err = s.CustomerCart(ctx, q.Customer, rules.CurrencyOf(guest)); err != nil {
		return nil, into, err
	}
	if went, merged := rules.MergedInto(guest); merged && went != into {
		return nil, into, errMergedInto(rules.ID{})
	}
	if s.clock.Moment().Expired(guest.Lifetime) {
		return nil, into, clock.ExpiredError(guest.Lifetime)
	}
	return guest, into, nil
}

// finishMerge marks the guest's cart once the join is durable in this region. Others confirm both in one round trip.
func (s *Service) finishMerge(ctx context.Context, q *MergeRequest, result *MergeResult) error {
	if q.Durability.Regions() == 0 {
		return s.markMerged(ctx, q.Guest, result.Cart, q.Durability)
	}
	nothing := func(rules.Editor, *crdt.State) (*crdt.Delta, error) { return nil, nil }
	var joined, marked error
	sched.ForEach(s.scheduler, sched.FanOut, 2, func(i int) {
		if i == 0 {
			_, result.Reached, joined = s.amend(ctx, result.Cart, q.Durability, nothing)
		} else {
			marked = s.markMerged(ctx, q.Guest, result.Cart, q.Durability)
		}
	})
	return cmp.Or(joined, marked)
}

func (s *Service) markMerged(ctx context.Context, guest, into rules.ID, want store.Durability) error {
	_, _, err := s.amend(ctx, guest, want, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
		return by.MarkMerged(state, into), nil
	})
	if err == nil || errors.Is(err, rules.ErrNotFound) { // it was erased meanwhile
		return nil
	}
	return &rules.Error{Reason: rules.NotDurable, Detail: "the carts are merged, but the guest's is not closed yet: repeat the request", Err: err}
}

func errMergedInto(into rules.ID) error {
	return &rules.Error{Reason: rules.Merged, Detail: "the cart went into a customer's at her login", MergedInto: into}
}
