package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"cartd/cart"
	"cartd/cart/rules"
)

const (
	mergedIntoHeader = "Cart-Merged-Into"
	// maxMergedIntoBytes fits the longest id, percent-encoded, beside the other headers of an erasure; see maxUncertainIDs.
	maxMergedIntoBytes = 3*rules.MaxCustomer + len(", ")
)

// reportLaterIDs names the ids that a customer was merged into. Their carts may have copies of the customer's details, which
// an export or erasure leaves alone because those ids are in use. They are not in the body of an export, because the person
// receives that, and an id that was shared leads to other people's ids.
func reportLaterIDs(w http.ResponseWriter, ids []string) {
	setEscapedList(w, mergedIntoHeader, ids, maxMergedIntoBytes)
}

// laterIDs returns the ids that a customer was merged into, directly or not, nearest first. Call it before an erasure, which
// deletes the records of the merges.
func (s *Server) laterIDs(ctx context.Context, customer string) ([]string, error) {
	ids := []string{customer}
	for i := 0; i < len(ids); i++ {
		targets, err := s.mergeTargets(ctx, ids[i])
		if err != nil {
			return nil, err
		}
		for _, target := range targets {
			if !slices.Contains(ids, target) {
				ids = append(ids, target)
			}
		}
	}
	return ids[1:], nil
}

// mergeTargets returns the ids that a customer was merged into directly. The ledger remembers them after the merged carts are
// purged, but a shop may have no ledger, and a merge does not wait for its record.
func (s *Server) mergeTargets(ctx context.Context, customer string) ([]string, error) {
	if s.checkouts != nil {
		recorded, err := s.checkouts.MergeTargets(ctx, customer)
		if err != nil || len(recorded) > 0 {
			return recorded, err
		}
	}
	return s.mergeTargetsInCarts(ctx, customer)
}

func (s *Server) mergeTargetsInCarts(ctx context.Context, customer string) (targets []string, _ error) {
	carts, err := s.service.CartsOf(ctx, customer)
	if err != nil {
		return nil, err
	}
	for _, c := range carts {
		owner, _ := rules.CustomerOf(c.State)
		into, merged := rules.MergedInto(c.State)
		if owner != customer || !merged {
			continue
		}
		state, err := s.service.Inspect(ctx, into, cart.Access{Trusted: true}, nil)
		if errors.Is(err, rules.ErrNotFound) { // erased or purged, with its copies
			continue
		}
		if err != nil {
			return nil, err
		}
		if target, ok := rules.CustomerOf(state); ok {
			targets = append(targets, target)
		}
	}
	return targets, nil
}
