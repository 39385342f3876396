package api

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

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
	parameters := parseQuery(r, "skip_marked")
	q, err := s.request(w, r, cartIDOf(r))
	if err == nil {
		err = parameters.finish()
	}
	var found obstacles
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		found, err = s.findObstacles(ctx, &q, parameters.Get("skip_marked"))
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

// findObstacles returns the obstacles to ordering the lines of a cart that do not have the mark.
func (s *Server) findObstacles(ctx context.Context, q *cart.Request, mark string) (found obstacles, _ error) {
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
	selection := unmarkedLines(&v, mark)

	var quoted quote.Quote
	switch {
	case len(v.Lines) == 0:
		found.add("cart_empty", "the cart is empty")
	case selection != nil && len(selection) == 0:
		found.add("cart_empty", "all of the cart's lines have the mark in skip_marked")
	default:
		quoted, err = s.quotes.Preview(ctx, q.Cart, state, selection)
		if err != nil {
			return found, err
		}
		found.messages = slices.Clone(quoted.Messages)
	}

	err = s.addLedgerObstacles(ctx, &found, q.Cart, state, &quoted)
	if err == nil {
		err = s.addEndpointObstacles(ctx, &found, q.Cart)
	}
	if refusal, ok := errors.AsType[*rules.Error](err); ok { // the shopper would get the same error
		found.add("checkout_unavailable", refusal.Detail)
		return found, nil
	}
	return found, err
}

// unmarkedLines returns the lines of v whose metadata does not have "true" under the key mark. If those are all of its lines, it
// returns nil, which selects the whole cart.
func unmarkedLines(v *rules.View, mark string) []rules.LineID {
	lines := make([]rules.LineID, 0, len(v.Lines))
	for i := range v.Lines {
		metadata := maps.Collect(v.Lines[i].Metadata())
		if metadata[mark] != "true" {
			lines = append(lines, v.Lines[i].ID)
		}
	}

	if len(lines) == len(v.Lines) {
		return nil
	}
	return lines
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
	switch {
	case slices.ContainsFunc(found.pending, blocksNextPayment):
		found.add("payment_in_progress", "a payment for this cart is pending, so no other can start")
	case len(found.pending) > 0:
		found.messages = append(found.messages, quote.Message{
			Code: "payment_in_progress", Severity: quote.Warning,
			Detail: "a payment for this cart is pending, and the shopper's next one will cancel it",
		})
	}

	shortages, err := s.checkouts.Shortages(ctx, id, state, q)
	found.messages = append(found.messages, shortages...)
	return err
}

// blocksNextPayment reports whether the route pay cannot replace the pending payment of c.
func blocksNextPayment(c *checkout.Checkout) bool {
	return c.Payment == nil || !c.Payment.Managed || c.Payment.Processing
}

// addEndpointObstacles reports a payment endpoint that creates no payments. Only the node that made a call knows why it failed.
// The ledger shows every node that an attempt got no payment, but not whether the endpoint failed or refused.
func (s *Server) addEndpointObstacles(ctx context.Context, found *obstacles, id rules.ID) error {
	if s.payments == nil {
		return nil
	}
	if f := s.payments.RecentFailure(); f != nil {
		age := s.checkouts.Now().Sub(f.At).Round(time.Second)
		found.add("payment_unavailable", fmt.Sprintf("the shop's payment endpoint failed to create the latest payment, %s ago: %s", age, f.Cause))
		return nil
	}

	p, err := s.checkouts.LatestPayment(ctx, id)
	if err != nil || p == nil {
		return err
	}
	notCreated := p.Managed && p.State == checkout.PaymentFailed && p.Reference == ""
	if notCreated {
		found.messages = append(found.messages, quote.Message{
			Code: "payment_not_created", Severity: quote.Warning,
			Detail: "the latest attempt to pay for this cart created no payment, because the shop's payment endpoint failed or refused",
		})
	}
	return nil
}
