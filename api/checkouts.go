package api

import (
	"context"
	"errors"
	"net/http"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

var errNoLedger = &rules.Error{Reason: checkout.Unavailable, Detail: "no ledger is configured; checkouts in a multi-region cluster require --ledger-url, as do those in a cluster without --database-url; an operator must set it"}

// OpenCheckout opens a checkout for the cart contents that the request's Cart-Context identifies.
func (s *Server) OpenCheckout(w http.ResponseWriter, r *http.Request, cartID CartID) {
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
	writeJSON(w, r, status, CheckoutJSON(opened.Checkout))
}

func (s *Server) open(w http.ResponseWriter, r *http.Request, cartID CartID) (opened checkout.Opened, err error) {
	if r.Header.Get("Cart-Context") == "" {
		return opened, &problem{kind: preconditionRequired, detail: "to open a checkout, send the Cart-Context of the cart that the shopper saw"}
	}
	q, err := s.request(w, r, cartID)
	if err != nil {
		return opened, err
	}
	if s.checkouts == nil {
		return opened, errNoLedger
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	opened, err = s.checkouts.Open(ctx, checkout.OpenRequest{Cart: q.Cart, Access: q.Access, Context: q.Context, IfMatch: q.IfMatch, Key: q.Key})
	if conflict, ok := errors.AsType[*checkout.ConflictError](err); ok && conflict.Cart != nil {
		p := problemOf(err)
		if withdrawn, ok := errors.AsType[*rules.NotForSaleError](err); ok {
			p.members = appendList(append(p.members, `,"not_for_sale":`...), withdrawn.Lines, func(b []byte, l rules.LineView) []byte {
				return appendID(b, l.ID)
			})
		}
		err = s.withCart(p, q.Cart, conflict.Cart)
	}
	return opened, err
}

// withCart adds the given cart state and its Cart-Context header to p, so that the client can retry from that state. It
// returns p.
func (s *Server) withCart(p *problem, id rules.ID, state *rules.State) *problem {
	var v rules.View
	v.Read(id, state, s.service.Limits())
	p.members = appendCart(append(p.members, `,"cart":`...), &v, nil)
	if seen := s.service.AppendContext(nil, &v); len(seen) > 0 {
		p.header = http.Header{"Cart-Context": {string(seen)}}
	}
	return p
}

// GetCheckout returns a checkout.
func (s *Server) GetCheckout(w http.ResponseWriter, r *http.Request, checkoutID CheckoutID) {
	s.serveCheckout(w, r, checkoutID, s.checkouts.Get)
}

// CancelCheckout cancels a checkout that will not be paid.
func (s *Server) CancelCheckout(w http.ResponseWriter, r *http.Request, checkoutID CheckoutID) {
	s.serveCheckout(w, r, checkoutID, s.checkouts.Cancel)
}

// CompleteCheckout completes a checkout and records the sale.
func (s *Server) CompleteCheckout(w http.ResponseWriter, r *http.Request, checkoutID CheckoutID) {
	s.serveCheckout(w, r, checkoutID, func(ctx context.Context, id checkout.ID, a cart.Access) (*checkout.Checkout, error) {
		p, err := newParser(r)
		if err != nil {
			return nil, err
		}
		order := p.completion()
		if err := p.finish(nil, s.service.Limits()); err != nil {
			return nil, err
		}
		return s.checkouts.Complete(ctx, id, a, order)
	})
}

// checkoutAction performs an operation on a checkout with the caller's credentials, and returns the resulting checkout.
type checkoutAction func(context.Context, checkout.ID, cart.Access) (*checkout.Checkout, error)

func (s *Server) serveCheckout(w http.ResponseWriter, r *http.Request, checkoutID CheckoutID, act checkoutAction) {
	_, _, err := singleHeader(r, "Cart-Token")
	if err == nil && s.checkouts == nil {
		err = errNoLedger
	}
	var c *checkout.Checkout
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		id, _ := checkout.ParseID(checkoutID) // a malformed ID becomes zero and is handled like an unknown ID
		c, err = act(ctx, id, callerOf(w).access())
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeJSON(w, r, http.StatusOK, CheckoutJSON(c))
}
