package api

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

var errNoLedger = &rules.Error{Reason: checkout.Unavailable, Detail: "no ledger is configured; checkouts in a multi-region cluster require --ledger-url, as do those in a cluster without --database-url; an operator must set it"}

// openCheckout opens a checkout for the cart contents that the request's Cart-Context identifies.
func (s *Server) openCheckout(w http.ResponseWriter, r *http.Request, cartID string) {
	opened, err := s.open(w, r, cartID)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Location", checkoutsRoute+"/"+opened.ID.String())
	if opened.Replayed {
		w.Header().Set("Idempotent-Replayed", "true")
	}
	status := http.StatusOK
	if opened.Created {
		status = http.StatusCreated
	}
	writeCheckout(w, r, status, opened.Checkout)
}

func (s *Server) open(w http.ResponseWriter, r *http.Request, cartID string) (opened checkout.Opened, err error) {
	if r.Header.Get("Cart-Context") == "" {
		return opened, &problem{kind: preconditionRequired, detail: "to open a checkout, send the Cart-Context of the cart that the shopper saw"}
	}
	q, err := s.request(w, r, cartID)
	if err != nil {
		return opened, err
	}
	p, err := newParser(r)
	if err != nil {
		return opened, err
	}
	opening := checkout.OpenRequest{Cart: q.Cart, Access: q.Access, Context: q.Context, IfMatch: q.IfMatch, Key: q.Key}
	currencies := p.opening(&opening, callerOf(w).canSetPrices())
	if err := p.finish(nil, s.service.Limits()); err != nil {
		return opened, err
	}
	if s.checkouts == nil {
		return opened, errNoLedger
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	if err := s.checkCurrencies(ctx, &q, currencies); err != nil {
		return opened, err
	}
	opened, err = s.checkouts.Open(ctx, opening)
	if conflict, ok := errors.AsType[*checkout.ConflictError](err); ok && conflict.Cart != nil {
		err = s.conflictProblem(q.Cart, conflict)
	}
	return opened, err
}

// checkCurrencies returns an error if the currency of one of an opening's adjustments is not the cart's.
func (s *Server) checkCurrencies(ctx context.Context, q *cart.Request, currencies []string) error {
	if len(currencies) == 0 {
		return nil
	}
	state, err := s.service.Read(ctx, q.Cart, q.Access, q.Context)
	switch {
	case errors.Is(err, &rules.Error{Reason: rules.Merged}), errors.Is(err, &rules.Error{Reason: rules.Expired}):
		return nil // no checkout can open, but an earlier one may be replayed
	case err != nil:
		return err
	}
	var v rules.View
	v.Read(q.Cart, state, s.service.Limits())
	for i, currency := range currencies {
		if currency != v.Currency {
			return &rules.Error{
				Reason:  rules.WrongCurrency,
				Pointer: "/adjustments/" + strconv.Itoa(i) + "/amount/currency",
				Detail:  "the adjustment is in " + currency + ", but the cart is in " + v.Currency,
			}
		}
	}
	return nil
}

// conflictProblem returns the problem for a checkout that could not open, or a selection that cannot be quoted. It has the
// current cart, its Cart-Context and its quote, so that the client can show them and retry from that state.
func (s *Server) conflictProblem(id rules.ID, conflict *checkout.ConflictError) *problem {
	p := problemOf(conflict)
	if withdrawn, ok := errors.AsType[*rules.NotForSaleError](conflict); ok {
		p.members = appendList(append(p.members, `,"not_for_sale":`...), withdrawn.Lines, func(b []byte, l rules.LineView) []byte {
			return appendID(b, l.ID)
		})
	}
	var v rules.View
	v.Read(id, conflict.Cart, s.service.Limits())
	p.members = appendCart(append(p.members, `,"cart":`...), &v, nil)
	if conflict.Quote != nil && !selectionIsGone(conflict.Quote) {
		p.members = appendQuote(append(p.members, `,"quote":`...), conflict.Quote, v.Currency)
	}
	if seen := s.service.AppendContext(nil, &v); len(seen) > 0 {
		p.header = http.Header{"Cart-Context": {string(seen)}}
	}
	return p
}

// selectionIsGone reports whether q is for a selection of which no line is in the cart.
func selectionIsGone(q *quote.Quote) bool { return q.Selection != nil && len(q.Selection) == 0 }

// getCheckout returns a checkout.
func (s *Server) getCheckout(w http.ResponseWriter, r *http.Request, checkoutID string) {
	s.serveCheckout(w, r, checkoutID, s.checkouts.Get)
}

// cancelCheckout cancels a checkout that will not be paid.
func (s *Server) cancelCheckout(w http.ResponseWriter, r *http.Request, checkoutID string) {
	cancel := s.checkouts.Cancel
	if s.payments != nil {
		cancel = s.payments.Cancel
	}
	s.serveCheckout(w, r, checkoutID, cancel)
}

// completeCheckout completes a checkout and records the sale.
func (s *Server) completeCheckout(w http.ResponseWriter, r *http.Request, checkoutID string) {
	s.serveCheckout(w, r, checkoutID, func(ctx context.Context, id checkout.ID, a cart.Access) (*checkout.Checkout, error) {
		p, err := newParser(r)
		if err != nil {
			return nil, err
		}
		order, attempt := p.completion()
		if err := p.finish(nil, s.service.Limits()); err != nil {
			return nil, err
		}
		c, err := s.checkouts.Complete(ctx, id, a, order, attempt)
		if err != nil && attempt != 0 {
			return nil, withRefund(err)
		}
		return c, err
	})
}

// checkoutAction performs an operation on a checkout with the caller's credentials, and returns the resulting checkout.
type checkoutAction func(context.Context, checkout.ID, cart.Access) (*checkout.Checkout, error)

// serveCheckout performs act and responds with the checkout.
func (s *Server) serveCheckout(w http.ResponseWriter, r *http.Request, checkoutID string, act checkoutAction) {
	c, err := s.perform(w, r, checkoutID, act)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeCheckout(w, r, http.StatusOK, c)
}

// perform calls act with the request's deadline and credentials.
func (s *Server) perform(w http.ResponseWriter, r *http.Request, checkoutID string, act checkoutAction) (*checkout.Checkout, error) {
	if _, _, err := singleHeader(r, "Cart-Token"); err != nil {
		return nil, err
	}
	if s.checkouts == nil {
		return nil, errNoLedger
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	id, _ := checkout.ParseID(checkoutID) // a malformed ID becomes zero and is handled like an unknown ID
	c, err := act(ctx, id, callerOf(w).access())
	if err == nil && endpointOf(r).action != "" {
		noteAffected(w, nil, []checkout.Ref{{Head: c.Head}})
	}
	return c, err
}

// writeCheckout responds with the fields of c that the caller may see.
func writeCheckout(w http.ResponseWriter, r *http.Request, status int, c *checkout.Checkout) {
	writeJSON(w, r, status, CheckoutJSON(callerOf(w).visibleCheckout(c)))
}

// visibleCheckout returns the fields of full that the caller may see. It does not modify full.
func (c *caller) visibleCheckout(full *checkout.Checkout) *checkout.Checkout {
	switch {
	case c.hasScope(Storefront | Admin):
		return full
	case c.hasScope(Support):
		visible := *full
		visible.PrivateMetadata = nil
		return &visible
	}
	return withoutPrivateFields(*full)
}

// withoutPrivateFields returns c as a shopper sees it.
func withoutPrivateFields(c checkout.Checkout) *checkout.Checkout {
	c.PrivateMetadata, c.OtherPayments, c.Holds = nil, nil, nil
	if p := c.Payment; p != nil {
		c.Payment = &checkout.Payment{Attempt: p.Attempt, State: p.State, StartedAt: p.StartedAt, Processing: p.Processing}
	}
	return &c
}
