package checkout

import (
	"context"
	"errors"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// PendingPayments returns the checkouts whose pending payments keep a new one for the cart id from starting. They belong to
// the cart, which was read as state, or to a guest cart that was merged into it. It does not check access.
func (s *Service) PendingPayments(ctx context.Context, id rules.ID, state *rules.State) (pending []*Checkout, err error) {
	if err := s.checkGate(); err != nil {
		return nil, err
	}
	now := s.now()
	var carts []rules.ID
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		carts, err = s.ledger.BeingPaid(ctx, s.sources(id, state, now), now)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, cart := range carts {
		for c, err := range s.All(ctx, Query{Cart: cart, PaymentState: PaymentPending}) {
			if err != nil {
				return nil, err
			}
			pending = append(pending, c)
		}
	}
	return pending, nil
}

// recentCheckouts is how many of a cart's checkouts [Service.LatestPayment] reads.
const recentCheckouts = 10

// LatestPayment returns the payment attempt of the newest checkout of a cart that has one. It returns nil if no recent checkout
// does. It does not check access.
func (s *Service) LatestPayment(ctx context.Context, id rules.ID) (*Payment, error) {
	read := 0
	for c, err := range s.All(ctx, Query{Cart: id, NewestFirst: true, Limit: recentCheckouts}) {
		if err != nil {
			return nil, err
		}
		read++
		if c.Payment != nil || read == recentCheckouts {
			return c.Payment, nil
		}
	}
	return nil, nil
}

// Shortages returns the messages with which [Service.Open] would reject the cart id because holds do not fit. q is the result
// of [quote.Service.Preview] for state. Shortages takes nothing, and does not check access.
func (s *Service) Shortages(ctx context.Context, id rules.ID, state *rules.State, q *quote.Quote) ([]quote.Message, error) {
	holds := hold.Merge(q.Holds)
	err := s.checkHolds(ctx, holds, s.sources(id, state, s.now()))
	if err == nil {
		err = s.checkUnstatedLimits(ctx, q, holds, state)
	}

	messages := shortageMessages(explainShortage(err, state))
	if messages == nil {
		return nil, err
	}
	if _, ok := errors.AsType[*unlistedError](err); ok { // a preview does not know the holds that an opening will bring
		for i := range messages {
			messages[i].Detail = "the product has had a limit, and the catalog does not list it, so a checkout opens only if the " +
				"shop's back end sends a hold for it"
		}
	}
	return messages, nil
}
