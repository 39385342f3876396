package cart

import (
	"context"
	"errors"
	"slices"

	"cartd/cart/rules"
)

// appliesAfterMerge reports whether q may be applied to a merged cart. The request must come from a back end, have a context,
// and contain only removals. A shop with its own checkout uses this to remove a guest's order after a login.
func (q *Request) appliesAfterMerge() bool {
	isBackEnd := q.FromBackEnd && q.Access.Trusted && q.Access.Customer == ""
	return isBackEnd && q.Context != nil && !slices.ContainsFunc(q.Steps, isNoRemoval)
}

func isNoRemoval(step rules.Step) bool {
	switch step.Command.(type) {
	case rules.Clear, rules.Remove, rules.RemoveCode:
		return false
	}
	return true
}

// executeMerged applies q to a merged cart. It becomes a late write, like one from a region that has not seen the login.
func (s *Service) executeMerged(ctx context.Context, q Request) (Result, error) {
	q.Access.inspects = true
	result, err := s.execute(ctx, &q)
	if err != nil {
		return Result{}, err
	}
	result.MergedInto, _ = s.env.Clock.Moment().Closed(result.State)

	// The background would do this too, but only after the response. It still does if the customer's cart has not arrived here.
	err = s.customers.CarryOver(ctx, q.Cart, result.State, q.Durability)
	if err != nil && !errors.Is(err, rules.ErrNotFound) {
		return Result{}, &rules.Error{Reason: rules.NotDurable, Detail: "the customer's cart is not changed yet; retry the request", Err: err}
	}
	return result, nil
}
