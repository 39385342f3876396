package api

import (
	"context"
	"net/http"
	"strconv"

	"github.com/go-chi/chi/v5"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// startPayment starts a payment attempt, or returns the one that is pending.
func (s *Server) startPayment(w http.ResponseWriter, r *http.Request) {
	status := http.StatusOK
	start := func(ctx context.Context, id checkout.ID, a cart.Access) (*checkout.Checkout, error) {
		c, started, err := s.checkouts.StartPayment(ctx, id, a)
		if started {
			status = http.StatusCreated
		}
		return c, err
	}
	c, err := s.perform(w, r, chi.URLParam(r, "checkout_id"), start)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeAttempt(w, r, status, c, c.Payment)
}

// updatePayment stores the provider's reference with a payment attempt.
func (s *Server) updatePayment(w http.ResponseWriter, r *http.Request) {
	s.serveAttempt(w, r, func(ctx context.Context, id checkout.ID, a cart.Access, attempt int) (*checkout.Checkout, error) {
		p, err := newParser(r)
		if err != nil {
			return nil, err
		}
		reference := p.paymentPatch()
		if err := p.finish(nil, s.service.Limits()); err != nil {
			return nil, err
		}
		return s.checkouts.SetPaymentReference(ctx, id, a, attempt, reference)
	})
}

// failPayment ends a payment attempt.
func (s *Server) failPayment(w http.ResponseWriter, r *http.Request) {
	if callerOf(w).hasScope(Storefront) {
		s.serveAttempt(w, r, s.checkouts.FailPayment)
		return
	}
	s.serveAttempt(w, r, s.failStuckPayment)
}

// failStuckPayment ends an attempt only if its checkout has expired. The check needs no transaction, because an expired
// checkout never opens again, and FailPayment itself detects a concurrent sale.
func (s *Server) failStuckPayment(ctx context.Context, id checkout.ID, a cart.Access, attempt int) (*checkout.Checkout, error) {
	c, err := s.checkouts.Get(ctx, id, a)
	switch {
	case err != nil:
		return nil, err
	case c.State == checkout.Open:
		return nil, &problem{
			kind:   forbidden,
			detail: "the checkout is open, so the shopper may still be paying; wait until it expires, or use an API key with the storefront scope",
		}
	case c.State != checkout.Expired:
		return nil, &rules.Error{Reason: checkout.Closed, Detail: "the checkout is " + string(c.State) + ", so it has no pending payment attempt"}
	}
	return s.checkouts.FailPayment(ctx, id, a, attempt)
}

// serveAttempt performs act on the attempt in r's path, and responds with that attempt.
func (s *Server) serveAttempt(
	w http.ResponseWriter, r *http.Request, act func(context.Context, checkout.ID, cart.Access, int) (*checkout.Checkout, error),
) {
	attempt, _ := strconv.Atoi(chi.URLParam(r, "attempt")) // a malformed number is handled like an unknown one
	actOnAttempt := func(ctx context.Context, id checkout.ID, a cart.Access) (*checkout.Checkout, error) {
		return act(ctx, id, a, attempt)
	}
	c, err := s.perform(w, r, chi.URLParam(r, "checkout_id"), actOnAttempt)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeAttempt(w, r, http.StatusOK, c, c.Attempt(attempt))
}

func writeAttempt(w http.ResponseWriter, r *http.Request, status int, c *checkout.Checkout, p *checkout.Payment) {
	b := appendTotal(appendPaymentFields([]byte{'{'}, p), c)
	writeJSON(w, r, status, append(b, '}'))
}

func appendPayment(b []byte, p checkout.Payment) []byte {
	return append(appendPaymentFields(append(b, '{'), &p), '}')
}

// appendPaymentFields appends the members of p. It omits the key and the reference if the key has been withheld.
func appendPaymentFields(b []byte, p *checkout.Payment) []byte {
	b = strconv.AppendInt(append(b, `"attempt":`...), int64(p.Attempt), 10)
	b = appendString(append(b, `,"state":`...), string(p.State))
	if p.IdempotencyKey != "" {
		b = appendString(append(b, `,"idempotency_key":`...), p.IdempotencyKey)
		b = appendNonEmpty(append(b, `,"reference":`...), p.Reference)
	}
	b = appendTimeOrNull(append(b, `,"started_at":`...), p.StartedAt.UTC())
	if p.Managed {
		b = append(b, `,"managed":true`...)
	}
	if p.Processing {
		b = append(b, `,"processing":true`...)
	}
	return b
}
