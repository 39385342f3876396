package checkout

import (
	"context"
	"errors"

	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/internal/wire"
)

// PreconditionRequired is the reason for rejecting an [OpenRequest] that needs a QuoteID or an ExpectedTotal.
const PreconditionRequired rules.Reason = "precondition-required"

// Versioned is an optional interface of [Carts]. Without it, all nodes are assumed to run this release.
type Versioned interface {
	// AllKnow reports whether every node of every region supports a wire version.
	AllKnow(wire uint64) bool
}

var (
	errTotalChanged  = &rules.Error{Reason: Conflict, Detail: "the total is not expected_total; review the quote and open the checkout again"}
	errQuoteChanged  = &rules.Error{Reason: Conflict, Detail: "the total, the email, an address or the shipping option differs from the quote in quote_id; review the cart and open the checkout again"}
	errTotalRequired = &rules.Error{Reason: PreconditionRequired, Detail: "send the id of the quote that the shopper saw as quote_id, or its total as expected_total"}
)

// price checks the offer of d against the catalog, and adds its adjustments and private metadata to the checkout. It
// returns a [ConflictError] if the offer cannot be sold on the terms that the caller expects.
func (s *Service) price(ctx context.Context, q *OpenRequest, d *draft, opening *quote.Opening) error {
	if err := s.checkTerms(q, d); err != nil {
		return err
	}
	result, private, err := opening.Price(ctx, d.state, &d.view, q.Adjustments)
	if err == nil {
		err = q.compare(&result, d.Currency)
	}
	if hasReason(err, Conflict) {
		return &ConflictError{Err: err, Cart: d.state}
	}
	d.Adjustments, d.PrivateMetadata = result.Adjustments, rules.MergePairs(q.PrivateMetadata, private)
	return err
}

// compare returns a conflict if the offer's quote is not the one that the caller expects.
func (q *OpenRequest) compare(actual *quote.Quote, currency string) error {
	if q.ExpectedTotal != nil {
		sameAmount := actual.Total != nil && *actual.Total == q.ExpectedTotal.Amount
		if !sameAmount || currency != q.ExpectedTotal.Currency {
			return errTotalChanged
		}
	}
	if q.QuoteID != "" && q.QuoteID != actual.ID {
		return errQuoteChanged
	}
	return nil
}

// allKnow reports whether all nodes support a wire version.
func (s *Service) allKnow(version uint64) bool {
	v, ok := s.carts.(Versioned)
	return !ok || v.AllKnow(version)
}

// checkTerms validates the parts of q that concern the total.
func (s *Service) checkTerms(q *OpenRequest, d *draft) error {
	asksShop, own := s.quotes.Asks(d.view.State()), q.Adjustments != nil || len(q.PrivateMetadata) > 0
	delivery := d.ShippingAddress != nil || d.BillingAddress != nil || d.ShippingOption != nil
	usesSelling := asksShop || own || delivery || q.ExpectedTotal != nil
	switch {
	case usesSelling && !s.allKnow(rules.WireSelling):
		return rules.ErrSellingPending // an older node would complete the checkout without its total and addresses
	case q.QuoteID != "" && !s.allKnow(wire.Orders):
		return rules.ErrSellingPending // quotes have no ID yet, so a conflict would be wrong
	case own && !q.Access.Trusted:
		return &rules.Error{Reason: rules.Invalid, Detail: "only the shop's back end may send adjustments and private_metadata"}
	case asksShop && q.Adjustments != nil:
		return &rules.Error{Reason: rules.Invalid, Pointer: "/adjustments", Detail: "the adjustments come from the shop's quote endpoint, so the request must not have any"}
	case asksShop && !q.Access.Trusted && q.ExpectedTotal == nil && q.QuoteID == "" && d.view.Priced(): // without all prices, there was no total to see
		return errTotalRequired
	case own:
		return (&quote.Response{Adjustments: q.Adjustments, PrivateMetadata: q.PrivateMetadata}).Check(&d.view)
	}
	return nil
}

// withReview returns err, unless it is a conflict. It then reprices the cart, and returns the conflict with the updated
// cart and its quote. If some products are no longer sold, the conflict names them instead of its original cause.
func withReview(ctx context.Context, opening *quote.Opening, err error) error {
	conflict, ok := errors.AsType[*ConflictError](err)
	if !ok {
		return err
	}
	review, err := opening.Review(ctx, conflict.Cart)
	if err != nil {
		return err
	}
	if conflict.Cart, conflict.Quote = review.Cart, &review.Quote; len(review.NotForSale) > 0 {
		conflict.Err = &rules.NotForSaleError{Lines: review.NotForSale}
	}
	return conflict
}
