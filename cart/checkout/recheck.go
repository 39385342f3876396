package checkout

import (
	"context"
	"fmt"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// The catalog can change while a checkout is open. The checkout keeps its prices, but is checked again before it starts to take
// money. Nothing here applies to a payment that has started. A refusal changes nothing either, because the payment of an
// attempt that has ended may still arrive.

// catalogPricedLines returns the indexes of the lines of an offer that have the catalog's price. The others need not be for sale.
func catalogPricedLines(offer *rules.View) (indexes []int) {
	for i := range offer.Lines {
		if l := &offer.Lines[i]; l.HasPrice && !l.BackEndPrice {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// CheckAttempt returns the holds that a new payment attempt for c must take, with their current limits. It may wait for the
// shop's catalog endpoint. The error has the reason [Closed] if c has been erased, or if one of its products has been withdrawn
// or has got a sales limit. It is [TooManyAttempts] if c has had [MaxAttempts]. If a competing checkout has been sold too, the
// error is a [ConflictError] instead.
func (s *Service) CheckAttempt(ctx context.Context, c *Checkout) (_ []hold.Hold, err error) {
	defer s.counts.countOutcome(&err)
	return s.checkAttempt(ctx, c)
}

func (s *Service) checkAttempt(ctx context.Context, c *Checkout) ([]hold.Hold, error) {
	switch {
	case c.State != Open:
		return c.Holds, nil // the ledger starts no attempt
	case c.erased:
		return nil, s.refuse(ctx, c, ErrCheckoutErased)
	case c.Attempts.Started >= MaxAttempts:
		return nil, s.refuse(ctx, c, errTooManyAttempts)
	}
	return s.recheck(ctx, c, c.catalogPriced)
}

// holdsForSale returns the holds with which an attempt, or 0, completes c. Only a sale without any attempt must meet the
// current sales limits. A withdrawal does not stop it, because the shop's own back end has decided to sell.
func (s *Service) holdsForSale(ctx context.Context, c *Checkout, attempt int) ([]hold.Hold, error) {
	if attempt != 0 || c.Pending(s.now()) {
		return c.Holds, nil
	}
	return s.recheck(ctx, c, nil)
}

// recheck returns the holds of c with their current limits. It refuses c if one of the lines in catalogPriced has been withdrawn,
// or if a limited line has no hold. A hold cannot be added, because restores and the shop count the holds of the stored offer.
func (s *Service) recheck(ctx context.Context, c *Checkout, catalogPriced []int) ([]hold.Hold, error) {
	result := s.quotes.Recheck(ctx, &c.Offer, c.Holds, catalogPriced)
	var detail string
	switch {
	case result.Withdrawn != "":
		detail = fmt.Sprintf("no payment can start, because %q is no longer for sale; review the cart and open a new checkout", result.Withdrawn)
	case result.NewlyLimited != "":
		detail = fmt.Sprintf("the checkout cannot be sold, because it was opened before %q had a sales limit; open a new one", result.NewlyLimited)
	default:
		return result.Holds, nil
	}
	return nil, s.refuse(ctx, c, &rules.Error{Reason: Closed, Detail: detail})
}

// refuse returns refusal, unless a competing checkout has been sold. The shopper must then learn of that order instead.
func (s *Service) refuse(ctx context.Context, c *Checkout, refusal error) error {
	if err := s.setSoldBy(ctx, c); err != nil {
		return err
	}
	if c.SoldBy != (ID{}) {
		return &ConflictError{Err: errAlreadySold, SoldBy: c.SoldBy}
	}
	return refusal
}

// CheckReplacement returns an error if the holds from [Service.CheckAttempt] would not fit even after the pending attempt that
// blocks c had ended. It takes nothing.
func (s *Service) CheckReplacement(ctx context.Context, c *Checkout, holds []hold.Hold) (err error) {
	defer s.counts.countOutcome(&err)
	carts := make([]rules.ID, len(c.turns))
	for i, turn := range c.turns {
		carts[i] = turn.Cart
	}
	return s.checkHolds(ctx, holds, carts)
}
