package quote

import (
	"context"
	"slices"

	"cartd/cart"
	"cartd/cart/rules"
)

// Opening prices one attempt to open a checkout. It is not safe for concurrent use.
type Opening struct {
	request request
	quote   *Quote // the result of Price, if the offer was all that Review would quote
}

// Open returns the Opening for a request that is authorized for the cart id. The checkout covers the given lines, or the
// whole cart if lines is nil.
func (s *Service) Open(id rules.ID, a cart.Access, lines []rules.LineID) *Opening {
	return &Opening{request: request{service: s, id: id, access: a, lines: lines, prices: s.carts.Prices()}}
}

var (
	errPriceChanged = &rules.Error{Reason: rules.CheckoutConflict, Detail: "prices have changed; review the cart and open the checkout again"}
	errNotAvailable = &rules.Error{
		Reason: rules.CheckoutConflict,
		Detail: "some items are not available; review the cart and open the checkout again",
	}
)

// Price returns the quote for exactly offer, a view from [rules.View.ReadOffer] of the cart in state, and the shop's
// private metadata. If there is no quote endpoint for the offer, the quote has the adjustments in own, which must have
// passed [Response.Check]. The quote's ID leaves those out, so that it is the one that [Service.Quote] returned. The holds
// in own are added to the quote, and its other fields are ignored.
//
// The error's reason is [Unavailable] if the shop does not respond, and [rules.CheckoutConflict] if the catalog
// disagrees with the offer or the quote has a [Quote.Blocker]. In the last case Price also returns the quote. It never
// changes the cart.
func (o *Opening) Price(ctx context.Context, state *rules.State, offer *rules.View, own Response) (Quote, []rules.Pair, error) {
	s := o.request.service
	ctx, span := s.begin(cart.ForCheckout(ctx), Checkout)
	defer span.End()
	unavailable := func(cause error) (Quote, []rules.Pair, error) {
		s.countUnavailable(span)
		return Quote{}, nil, &rules.Error{Reason: Unavailable, Detail: unavailableDetail, Err: cause}
	}
	if err := s.gate(); err != nil {
		return unavailable(err)
	}
	check := o.request.check(ctx, offer.State(), state)
	switch {
	case check.Unanswered:
		return unavailable(nil)
	case len(check.Outdated) > 0:
		return Quote{}, nil, errPriceChanged
	case !check.OK():
		return Quote{}, nil, errNotAvailable
	}
	response := Response{Adjustments: own.Adjustments}
	asksShop := s.Asks(offer.State())
	if asksShop {
		shopCtx, cancel := s.shopContext(ctx)
		defer cancel()
		var err error
		response, err = s.shop.Quote(shopCtx, Checkout, offer)
		if err != nil {
			return unavailable(err)
		}
		s.cache.forget(o.request.id) // or the cart page would go back to the total that this one replaces
	}
	q := assemble(offer, messagesOf(&check), &response)
	q.requireShippingOption(offer)
	switch {
	case q.Total == nil:
	case asksShop:
		q.identify(offer, *q.Total, q.Adjustments)
	default:
		q.identify(offer, check.Subtotal, nil)
	}
	if offer.Covers(state) {
		o.quote = &q
	}
	if m := q.Blocker(); m != nil {
		return q, nil, &rules.Error{
			Reason: rules.CheckoutConflict,
			Detail: "the shop does not accept this checkout (" + m.Code + "); see the quote's messages",
		}
	}
	ownHolds := slices.Concat(response.Holds, own.Holds)
	if !coversUnconfirmedLimits(offer, &check, ownHolds) {
		return unavailable(nil)
	}
	priced := q // o.quote may reach the shopper, so it gets no holds
	priced.setHolds(offer, &check, ownHolds)
	return priced, response.PrivateMetadata, nil
}

// Review is what a client needs after a conflict to show the cart again.
type Review struct {
	Cart       *rules.State
	Quote      Quote            // for Cart
	NotForSale []rules.LineView // the lines of Cart that are not for sale
}

// Review updates the outdated prices of the cart in state, and quotes the result. It covers the whole cart or
// selection, whatever caused the conflict, because the next attempt will offer all of it. It reuses the catalog's listings
// from [Opening.Price], and also the shop's response if the offer had all of those units.
func (o *Opening) Review(ctx context.Context, state *rules.State) (Review, error) {
	if o.quote != nil {
		return Review{Cart: state, Quote: *o.quote}, nil
	}
	state, q, err := o.request.display(cart.ForCheckout(ctx), state)
	return Review{Cart: state, Quote: q, NotForSale: o.request.notForSale}, err
}
