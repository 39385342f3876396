package quote

import (
	"context"

	"cartd/cart"
	"cartd/cart/rules"
)

// Preview returns the quote that [Service.Quote] would return for the cart id, which was read as state. It leaves outdated
// prices in the cart, and asks the shop only for display, so it has no side effects. If lines is not nil, it covers only those.
//
// The quote has no ID. Instead of warnings about sales limits it has Holds and UnknownLimits, so shoppers must not see it.
func (s *Service) Preview(ctx context.Context, id rules.ID, state *rules.State, lines []rules.LineID) (Quote, error) {
	ctx, span := s.begin(ctx, Display)
	defer span.End()
	r := request{service: s, id: id, lines: lines, prices: s.carts.Prices()}
	view := r.view(state)
	if err := s.gate(); err != nil {
		return s.withoutShop(span, &view, nil), nil //nolint:nilerr // a closed gate counts as a shop that does not respond
	}
	check := r.check(cart.ForCheckout(ctx), view.State(), nil) // like an opening, this does not trust cached stock levels
	answered := !check.Unanswered
	var messages []Message
	if len(check.Outdated) > 0 {
		repriced, err := r.prices.Preview(state, &check)
		if err != nil {
			return Quote{}, err
		}
		messages = priceChanges(check.Outdated, repriced)
		view = r.view(repriced)
		check = r.prices.Check(view.State(), false)
	}
	messages = append(messages, messagesOf(&check)...)
	var response Response
	if answered && s.Asks(view.State()) {
		response, answered = s.askForHolds(ctx, &view)
	}
	var q Quote
	if answered && coversUnconfirmedLimits(&view, &check, response.Holds) {
		q = assemble(&view, messages, &response)
		q.requireShippingOption(&view)
	} else {
		q = s.withoutShop(span, &view, messages)
	}
	q.setHolds(&view, &check, response.Holds)
	return q, nil
}

// askForHolds returns the shop's response for display, with its holds, and false if there is none. It bypasses the cache,
// which keeps no holds.
func (s *Service) askForHolds(ctx context.Context, v *rules.View) (Response, bool) {
	ctx, cancel := s.shopContext(ctx)
	defer cancel()
	if response, err := s.shop.Sample(ctx, v); err == nil {
		return response, true
	}

	// Only the holds may have been invalid, which is allowed in a response for display.
	response, err := s.shop.Quote(ctx, Display, v)
	if err != nil {
		return Response{}, false
	}
	return response, true
}
