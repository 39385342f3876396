package api

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"cartd/cart/checkout"
)

// deadline bounds how long a write may wait. A client that goes away does not end it: its write is
// on its way, and half a connection closed does not mean that nobody reads the answer.
func (s *Server) deadline(r *http.Request) (context.Context, context.CancelFunc) {
	if deadline, ok := r.Context().Deadline(); ok { // owners were tried before
		return context.WithDeadline(context.WithoutCancel(r.Context()), deadline)
	}
	if timeout := s.timeoutOf(r); timeout != s.timeout {
		return context.WithTimeout(context.WithoutCancel(r.Context()), timeout)
	}
	return writeContext{s.deadlines.after(s.timeout), r.Context()}, func() {}
}

// timeoutOf returns how long a request may wait. The usual timeout allows for two calls to a ledger with the default timeout.
func (s *Server) timeoutOf(r *http.Request) time.Duration {
	if s.checkouts == nil || s.checkouts.Timeout() <= checkout.DefaultTimeout || !usesLedger(r) {
		return s.timeout
	}
	return s.timeout + 2*(s.checkouts.Timeout()-checkout.DefaultTimeout)
}

func usesLedger(r *http.Request) bool {
	switch r.Pattern {
	case openRoute, checkoutsRoute, checkoutRoute, completeRoute, cancelRoute, customerRoute:
		return true
	}
	return false
}

// writing is the context of a write: it ends as one of many, and has the values of its request.
type writeContext struct {
	context.Context
	values context.Context //nolint:containedctx // it is a part of this one
}

func (w writeContext) Value(key any) any { return w.values.Value(key) }

// moment is how much longer than others some writes may wait.
const deadlineSlack = 50 * time.Millisecond

// ending is a context that writes share which come in the same moment: a timer for each would take as long as some changes do.
type sharedDeadline struct {
	latest atomic.Pointer[context.Context]
}

// after returns a context that ends after d, and at most a moment later.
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
