package api

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
)

// deadline returns the context that bounds how long a write may wait. A client disconnect does not cancel it: the write
// is already in flight, and a client that half-closed its connection may still read the response.
func (s *Server) deadline(r *http.Request) (context.Context, context.CancelFunc) {
	if deadline, ok := r.Context().Deadline(); ok { // set by forward after the owners failed to respond
		return context.WithDeadline(context.WithoutCancel(r.Context()), deadline)
	}
	if timeout := s.timeoutOf(r); timeout != s.timeout {
		return context.WithTimeout(context.WithoutCancel(r.Context()), timeout)
	}
	return writeContext{s.deadlines.after(s.timeout), r.Context()}, func() {}
}

// timeoutOf returns the timeout for r, including the time that it may wait for the shop.
//
// The standard timeout allows for two ledger calls with the default ledger timeout, so routes that use the ledger get
// more time if that timeout was raised.
func (s *Server) timeoutOf(r *http.Request) time.Duration {
	timeout := s.timeout + s.shopWait(r)
	if s.checkouts != nil && s.checkouts.Timeout() > checkout.DefaultTimeout && endpointOf(r).needs(theLedger) {
		timeout += 2 * (s.checkouts.Timeout() - checkout.DefaultTimeout)
	}
	return timeout
}

// shopWait returns how long r may wait for the shop's endpoints to quote a cart, check a checkout or take a payment, or 0.
func (s *Server) shopWait(r *http.Request) time.Duration {
	switch e := endpointOf(r); {
	case s.quotes != nil && e.needs(theShop):
		return s.quotes.Wait()
	case s.payments != nil && e.needs(thePayments):
		return payment.RequestTimeout
	}
	return 0
}

// catalogWait returns how long r may wait for the shop's catalog to price an add, or 0 if it does not. The standard
// timeout allows for this.
func (s *Server) catalogWait(r *http.Request) time.Duration {
	if s.service != nil && s.service.WritesAskShop() && endpointOf(r).needs(theCatalog) {
		return cart.CatalogWait
	}
	return 0
}

// writeContext is the context of a write. It combines a deadline that many writes share with the values of the write's
// own request.
type writeContext struct {
	context.Context
	values context.Context //nolint:containedctx // writeContext is itself a context, built from two others
}

func (w writeContext) Value(key any) any { return w.values.Value(key) }

// deadlineSlack is the most by which a shared deadline exceeds a write's timeout.
const deadlineSlack = 50 * time.Millisecond

// sharedDeadline lets writes that start within deadlineSlack of each other share one context. A timer for each write
// would cost as much as some writes themselves.
type sharedDeadline struct {
	latest atomic.Pointer[context.Context]
}

// after returns a context that expires between d and d+deadlineSlack from now.
func (e *sharedDeadline) after(d time.Duration) context.Context {
	now := time.Now()
	if latest := e.latest.Load(); latest != nil {
		if at, _ := (*latest).Deadline(); at.Sub(now) >= d {
			return *latest
		}
	}
	ctx, cancel := context.WithDeadline(context.Background(), now.Add(d+deadlineSlack))
	context.AfterFunc(ctx, cancel)
	e.latest.Store(&ctx)
	return ctx
}
