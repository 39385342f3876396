package api

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// obstacles is what stands in the way of ordering a cart.
type obstacles struct {
	currency string // of the amounts in messages
	messages []quote.Message
	pending  []*checkout.Checkout
}

func (o *obstacles) add(code, detail string) {
	o.messages = append(o.messages, quote.Message{Code: code, Severity: quote.Error, Detail: detail})
}

// getObstacles tells staff why a cart cannot be ordered. It writes nothing.
func (s *Server) getObstacles(w http.ResponseWriter, r *http.Request) {
	q, err := s.request(w, r, cartIDOf(r))
	var found obstacles
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		found, err = s.findObstacles(ctx, &q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	for i, c := range found.pending {
		found.pending[i] = callerOf(w).visibleCheckout(c)
	}
	b := appendMessages([]byte(`{"messages":`), found.messages, found.currency)
	b = appendList(append(b, `,"pending_checkouts":`...), found.pending, appendCheckout)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func (s *Server) findObstacles(ctx context.Context, q *cart.Request) (found obstacles, _ error) {
	state, err := s.service.Read(ctx, q.Cart, q.Access, q.Context)
	switch {
	case errors.Is(err, &rules.Error{Reason: rules.Expired}):
		found.add("cart_expired", "the cart has expired")
		return found, nil
	case errors.Is(err, &rules.Error{Reason: rules.Merged}):
		found.add("cart_merged", "the cart was merged into a customer's cart, so only that one can be ordered")
		return found, nil
	case err != nil:
		return found, err
	}
	var v rules.View
	v.Read(q.Cart, state, s.service.Limits())
	found.currency = v.Currency
	var quoted quote.Quote
	if len(v.Lines) == 0 {
		found.add("cart_empty", "the cart is empty")
	} else {
		quoted, err = s.quotes.Preview(ctx, q.Cart, state)
		if err != nil {
			return found, err
		}
		found.messages = slices.Clone(quoted.Messages)
	}
	err = s.addLedgerObstacles(ctx, &found, q.Cart, state, &quoted)
	if refusal, ok := errors.AsType[*rules.Error](err); ok { // the shopper would get the same error
		found.add("checkout_unavailable", refusal.Detail)
		return found, nil
	}
	return found, err
}

// addLedgerObstacles adds the pending payments of a cart, and the holds of its quote that do not fit.
func (s *Server) addLedgerObstacles(ctx context.Context, found *obstacles, id rules.ID, state *rules.State, q *quote.Quote) (err error) {
	if s.checkouts == nil {
		return errNoLedger
	}
	found.pending, err = s.checkouts.PendingPayments(ctx, id, state)
	if err != nil {
		return err
	}
	if len(found.pending) > 0 {
		found.add("payment_in_progress", "a payment for this cart is pending, so no other can start")
	}
	shortages, err := s.checkouts.Shortages(ctx, id, state, q)
	found.messages = append(found.messages, shortages...)
	return err
}
