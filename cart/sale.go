package cart

import (
	"context"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// This file has what package checkout needs of a Service, beside what clients do.

// ClearSale takes what was sold out of a cart, and out of the one that it was merged into. It does not wait for entries that have
// not arrived here: then it is not done, and has to be called again, at any node.
func (s *Service) ClearSale(ctx context.Context, id rules.ID, sold rules.Claim) (done bool, err error) {
	state, done, err := s.clearSale(ctx, id, sold)
	if state == nil {
		return done, err
	}
	// What the customer's cart lacks of the guest's comes to it together with the clearing.
	if into, merged := rules.MergedInto(state); merged {
		_, _, err = s.clearSale(ctx, into, sold)
	}
	return done && err == nil, err
}

// clearSale clears one cart, and returns it if it is there.
func (s *Service) clearSale(ctx context.Context, id rules.ID, sold rules.Claim) (state *crdt.State, done bool, err error) {
	state, _, err = s.amend(ctx, id, store.Default, func(by rules.Editor, state *crdt.State) (*crdt.Delta, error) {
		done = sold.Context().SeenBy(state)
		return by.ClearSale(state, sold), nil
	})
	if errors.Is(err, rules.ErrNotFound) {
		gone, err := s.peek(ctx, "", id)
		return nil, gone != nil && (gone.Erased || s.clock.Moment().Purged(gone)), err
	}
	return state, done && err == nil, err
}

// Erased reports whether this node has a cart as erased, be that durable or not. It asks no peer.
func (s *Service) Erased(ctx context.Context, id rules.ID) (bool, error) {
	r, err := s.loader.acquire(ctx, id, false)
	if errors.Is(err, rules.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer r.mu.Unlock()
	return r.latest.Erased, nil
}

// StoredErasures returns the erased ones among the next carts of the store, and after which to go on: the zero ID at the end.
func (s *Service) StoredErasures(ctx context.Context, after rules.ID) (erased []rules.ID, next rules.ID, err error) {
	const pageSize = 1024
	page, full, err := s.indexer.erasurePager.read(ctx, s, after, rules.LastID, pageSize)
	for _, v := range page {
		if v.Version == erasedVersion(v.ID) {
			erased = append(erased, v.ID)
		}
	}
	if full {
		next = page[len(page)-1].ID
	}
	return erased, next, err
}

// Moment returns the present time, corrected by what other nodes say of this one's clock.
func (s *Service) Moment() rules.Moment { return s.clock.Moment() }

// Scheduler returns the one that the Service runs on.
func (s *Service) Scheduler() Scheduler { return s.scheduler }
