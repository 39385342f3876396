package checkout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// PreconditionRequired is the reason for rejecting an [OpenRequest] that needs a QuoteID or an ExpectedTotal.
const PreconditionRequired rules.Reason = "precondition-required"

var (
	errTotalChanged = &rules.Error{Reason: Conflict, Detail: "the total is not expected_total; review the quote and open the checkout again"}
	// The JavaScript client recognizes this error by the start of its text.
	errQuoteChanged = &rules.Error{
		Reason: Conflict,
		Detail: "the total, a price, a code's amount, the selection, the email, an address or the shipping option differs from the quote in quote_id; " +
			"review the cart and open the checkout again",
	}
	errTotalRequired = &rules.Error{
		Reason: PreconditionRequired,
		Detail: "send the id of the quote that the shopper saw as quote_id, or its total as expected_total",
	}
)

// price checks the offer of d against the catalog, and adds its prices, adjustments, private metadata and holds to the checkout.
// It returns a [ConflictError] if the offer cannot be sold on the terms that the caller expects.
func (s *Service) price(ctx context.Context, q *OpenRequest, d *draft, opening *quote.Opening) error {
	if err := s.checkTerms(q, d); err != nil {
		return err
	}
	result, private, err := opening.Price(ctx, d.state, &d.view, quote.Response{Adjustments: q.Adjustments, Holds: q.Holds})
	if result.Total != nil && s.needsExpectation(q, d) { // a quote without a total gives the shopper nothing to send
		return errTotalRequired
	}
	if err == nil {
		err = q.compare(&result, d.Currency)
	}
	if hasReason(err, Conflict) {
		return &ConflictError{Err: err, Cart: d.state}
	}
	if err != nil {
		return err
	}
	d.Adjustments, d.PrivateMetadata = result.Adjustments, rules.MergePairs(q.PrivateMetadata, private)
	d.takePrices(&result)
	d.Holds = hold.Merge(result.Holds)
	d.dropUnofferedOption(&result)
	return s.checkUnstatedLimits(ctx, &result, d.Holds, d.state)
}

// takePrices freezes the lines that the shop has priced at those prices.
func (d *draft) takePrices(q *quote.Quote) {
	repriced := q.Repriced // in the order of d.Lines
	for i := range d.Lines {
		if len(repriced) > 0 && repriced[0].ID == d.Lines[i].ID {
			d.Lines[i].UnitPrice = new(repriced[0].UnitPrice)
			d.Lines[i].Subtotal = new(repriced[0].Subtotal)
			repriced = repriced[1:]
		}
	}
	d.Subtotal = q.Subtotal
}

// needsExpectation reports whether q lacks the QuoteID or ExpectedTotal that a shopper must send if the total comes from
// the shop's quote endpoint.
func (s *Service) needsExpectation(q *OpenRequest, d *draft) bool {
	return !q.Access.Trusted && q.QuoteID == "" && q.ExpectedTotal == nil && s.quotes.Asks(d.view.State())
}

// dropUnofferedOption removes the shipping option if the shop offers only others. The shop has then charged for
// another, and only the adjustment says which.
func (d *draft) dropUnofferedOption(q *quote.Quote) {
	response := quote.Response{Adjustments: q.Adjustments, ShippingOptions: q.ShippingOptions}
	if d.ShippingOption != nil && !response.Offers(*d.ShippingOption) {
		d.ShippingOption = nil
	}
}

// compare returns a conflict if the offer's quote is not the one that the caller expects.
func (q *OpenRequest) compare(actual *quote.Quote, currency string) error {
	if q.ExpectedTotal != nil {
		sameAmount := actual.Total != nil && *actual.Total == q.ExpectedTotal.Amount
		if !sameAmount || currency != q.ExpectedTotal.Currency {
			return errTotalChanged
		}
	}
	if q.QuoteID != "" && !actual.HasID(q.QuoteID) {
		return errQuoteChanged
	}
	return nil
}

// checkTerms validates the parts of q that concern the total.
func (s *Service) checkTerms(q *OpenRequest, d *draft) error {
	asksShop := s.quotes.Asks(d.view.State())
	own := q.Adjustments != nil || len(q.PrivateMetadata) > 0 || len(q.Holds) > 0
	switch {
	case own && !q.Access.Trusted:
		return &rules.Error{Reason: rules.Invalid, Detail: "only the shop's back end may send adjustments, private_metadata and holds"}
	case asksShop && q.Adjustments != nil:
		return &rules.Error{
			Reason:  rules.Invalid,
			Pointer: "/adjustments",
			Detail:  "the adjustments come from the shop's quote endpoint, so the request must not have any",
		}
	case own:
		return q.checkAdjustments(&d.view)
	}
	return nil
}

// checkAdjustments validates a back end's own adjustments, private metadata and holds. Unlike a quote endpoint, the caller
// can correct discounts that exceed the total, so those are invalid too.
func (q *OpenRequest) checkAdjustments(offer *rules.View) error {
	own := quote.Response{Adjustments: q.Adjustments, PrivateMetadata: q.PrivateMetadata, Holds: q.Holds}
	if err := own.Check(offer); err != nil {
		return err
	}
	if total, _ := quote.Total(offer.Subtotal, q.Adjustments); total < 0 && offer.Priced() {
		return &rules.Error{
			Reason:  rules.Invalid,
			Pointer: "/adjustments",
			Detail:  fmt.Sprintf("the adjustments make the total negative: %d", total),
		}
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
	review.Quote.Messages = slices.Concat(review.Quote.Messages, shortageMessages(conflict))
	conflict.Cart, conflict.Quote = review.Cart, &review.Quote
	if len(review.NotForSale) > 0 {
		conflict.Err = &rules.NotForSaleError{Lines: review.NotForSale}
	}
	return conflict
}
