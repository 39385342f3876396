package payment_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// step is a node's call to the ledger or to the endpoint.
type step struct {
	name     string // a method of the ledger, or an action
	endpoint bool
	id       checkout.ID
	attempt  int
	at       time.Duration // since the world began
}

// trip is the fate of a step. A request takes effect even if its caller has given up or died meanwhile.
type trip struct {
	request, response time.Duration
	dropped           bool // the request has no effect
	lost              bool // the response does not arrive
	crash             bool // the node dies when the request arrives
}

func (t trip) String() string {
	return fmt.Sprintf("%v+%v dropped=%t lost=%t crash=%t", t.request, t.response, t.dropped, t.lost, t.crash)
}

func prompt(step) trip { return trip{} }

// setRoute gives the steps with a name the fate t. All others are prompt.
func (w *world) setRoute(name string, t trip) {
	w.routeBy(func(s step) trip {
		if s.name == name {
			return t
		}
		return trip{}
	})
}

func (w *world) routeBy(route func(step) trip) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.route = route
}

func (w *world) begin(s step) trip {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.at = time.Since(w.began)
	w.steps = append(w.steps, s)
	return w.route(s)
}

// takeSteps returns the steps since the last call.
func (w *world) takeSteps() (steps []step) {
	w.mu.Lock()
	defer w.mu.Unlock()
	steps, w.steps = w.steps, nil
	return steps
}

var errNetwork = errors.New("connection reset")

func send[T any](ctx context.Context, n *node, s step, effect func(context.Context) (T, error)) (none T, _ error) {
	if err := errors.Join(n.alive.Err(), ctx.Err()); err != nil {
		return none, err
	}
	t, done := n.w.begin(s), make(chan struct{})
	var value T
	var err error
	n.w.tasks.Go(func() {
		defer close(done)
		time.Sleep(t.request)
		if !t.dropped {
			value, err = effect(context.WithoutCancel(ctx))
		}
		if t.crash {
			n.kill()
		}
		time.Sleep(t.response)
	})
	select {
	case <-done:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	if t.dropped || t.lost || n.alive.Err() != nil {
		return none, errNetwork
	}
	return value, err
}

// remoteEndpoint reaches the provider through the world's route.
type remoteEndpoint struct{ n *node }

func (e remoteEndpoint) Call(ctx context.Context, call payment.Call) (payment.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, payment.CallTimeout)
	defer cancel()
	s := step{name: string(call.Action), endpoint: true, id: call.CheckoutID, attempt: call.Attempt}
	return send(ctx, e.n, s, func(context.Context) (payment.Reply, error) { return e.n.w.provider.handle(call) })
}

// remoteLedger sends the calls of openings and payments through the world's route.
type remoteLedger struct {
	*sqlledger.Ledger
	n *node
}

func (l remoteLedger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	return send(ctx, l.n, step{name: "Survey"}, func(ctx context.Context) (checkout.Findings, error) { return l.Ledger.Survey(ctx, q) })
}

func (l remoteLedger) CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	return l.do(ctx, step{name: "CheckHolds"}, func(ctx context.Context) error { return l.Ledger.CheckHolds(ctx, holds, carts) })
}

func (l remoteLedger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	return send(ctx, l.n, step{name: "Insert"}, func(ctx context.Context) (checkout.Inserted, error) { return l.Ledger.Insert(ctx, o) })
}

func (l remoteLedger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	return send(ctx, l.n, step{name: "Get", id: id}, func(ctx context.Context) (checkout.Row, error) { return l.Ledger.Get(ctx, id) })
}

func (l remoteLedger) SoldBy(ctx context.Context, rows []checkout.Row) (map[checkout.ID]checkout.ID, error) {
	return send(ctx, l.n, step{name: "SoldBy", id: rows[0].ID}, func(ctx context.Context) (map[checkout.ID]checkout.ID, error) {
		return l.Ledger.SoldBy(ctx, rows)
	})
}

func (l remoteLedger) StartPayment(ctx context.Context, s checkout.Sale) (checkout.Reserved, error) {
	return send(ctx, l.n, step{name: "StartPayment", id: s.ID}, func(ctx context.Context) (checkout.Reserved, error) {
		return l.Ledger.StartPayment(ctx, s)
	})
}

func (l remoteLedger) SetWatchedReference(ctx context.Context, id checkout.ID, attempt int, reference string, now time.Time) (checkout.Head, error) {
	return send(ctx, l.n, step{name: "SetWatchedReference", id: id, attempt: attempt}, func(ctx context.Context) (checkout.Head, error) {
		return l.Ledger.SetWatchedReference(ctx, id, attempt, reference, now)
	})
}

func (l remoteLedger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	return send(ctx, l.n, step{name: "FailPayment", id: id, attempt: attempt}, func(ctx context.Context) (checkout.Head, error) {
		return l.Ledger.FailPayment(ctx, id, attempt)
	})
}

func (l remoteLedger) FailUnlessProcessing(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	return send(ctx, l.n, step{name: "FailUnlessProcessing", id: id, attempt: attempt}, func(ctx context.Context) (checkout.Head, error) {
		return l.Ledger.FailUnlessProcessing(ctx, id, attempt)
	})
}

func (l remoteLedger) RecordProcessing(ctx context.Context, id checkout.ID, attempt int, refunding bool, now time.Time) error {
	return l.do(ctx, step{name: "RecordProcessing", id: id, attempt: attempt}, func(ctx context.Context) error {
		return l.Ledger.RecordProcessing(ctx, id, attempt, refunding, now)
	})
}

func (l remoteLedger) CancelUnlessPending(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return send(ctx, l.n, step{name: "CancelUnlessPending", id: id}, func(ctx context.Context) (checkout.Head, error) {
		return l.Ledger.CancelUnlessPending(ctx, id, now)
	})
}

func (l remoteLedger) Sell(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	r, err := send(ctx, l.n, step{name: "Sell", id: s.ID, attempt: s.Attempt}, func(ctx context.Context) (r checkout.Reserved, err error) {
		r.Head, r.SoldBy, err = l.Ledger.Sell(ctx, s)
		return r, err
	})
	return r.Head, r.SoldBy, err
}

func (l remoteLedger) LeaseWatches(ctx context.Context, now time.Time, limit int) ([]checkout.WatchLease, error) {
	return send(ctx, l.n, step{name: "LeaseWatches"}, func(ctx context.Context) ([]checkout.WatchLease, error) {
		return l.Ledger.LeaseWatches(ctx, now, limit)
	})
}

func (l remoteLedger) RestartWatches(ctx context.Context, id checkout.ID, attempts []int, now time.Time) error {
	return l.do(ctx, step{name: "RestartWatches", id: id, attempt: attempts[0]}, func(ctx context.Context) error {
		return l.Ledger.RestartWatches(ctx, id, attempts, now)
	})
}

func (l remoteLedger) EndWatch(ctx context.Context, lease checkout.WatchLease) (bool, error) {
	return send(ctx, l.n, step{name: "EndWatch", id: lease.Checkout, attempt: lease.Attempt}, func(ctx context.Context) (bool, error) {
		return l.Ledger.EndWatch(ctx, lease)
	})
}

func (l remoteLedger) RecordRefund(ctx context.Context, id checkout.ID, attempt int, now time.Time) (checkout.Refund, bool, error) {
	type result struct {
		checkout.Refund
		owed bool
	}
	r, err := send(ctx, l.n, step{name: "RecordRefund", id: id, attempt: attempt}, func(ctx context.Context) (r result, err error) {
		r.Refund, r.owed, err = l.Ledger.RecordRefund(ctx, id, attempt, now)
		return r, err
	})
	return r.Refund, r.owed, err
}

func (l remoteLedger) do(ctx context.Context, s step, effect func(context.Context) error) error {
	_, err := send(ctx, l.n, s, func(ctx context.Context) (int, error) { return 0, effect(ctx) })
	return err
}
