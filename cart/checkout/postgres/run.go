package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/admission"
	"cartd/cart/checkout/sqlledger"
)

// maxReports is how many connections lists and statistics may use at once.
const maxReports = 2

var errClosed = errors.New("the ledger is closed")

// runner runs transactions on a limited number of connections.
//
// A transaction that has started is not canceled when its caller gives up. Canceling closes the connection, and a new
// one takes about eight round trips, so under overload the pool would spend its time reconnecting.
type runner struct {
	slots, reports *admission.Queue

	mu      sync.Mutex
	closed  bool
	cancels map[*context.CancelFunc]struct{} // cancel functions of the running transactions
	running sync.WaitGroup
}

// newRunner returns a runner for a pool of the given size. The health check does not use the runner, so under load it gets
// the next free connection.
func newRunner(conns int) *runner {
	return &runner{
		slots: admission.New(conns), reports: admission.New(maxReports),
		cancels: make(map[*context.CancelFunc]struct{}),
	}
}

// run passes a copy of t to f when a connection is free, and returns when f does or ctx ends.
func (r *runner) run(ctx context.Context, t sqlledger.Transaction, f func(context.Context, sqlledger.Transaction) error) error {
	leave, err := r.enter(ctx)
	if err != nil {
		return err
	}
	private := t.Clone()
	done := make(chan error, 1)
	if !r.start(ctx, func(ctx context.Context) { defer leave(); done <- f(ctx, private) }) {
		leave()
		return errClosed
	}
	select {
	case err = <-done:
		for i, s := range private {
			t[i].Rows = s.Rows
		}
		return err
	case <-ctx.Done():
		return fmt.Errorf("no response from the database in time: %w", ctx.Err())
	}
}

func (r *runner) enter(ctx context.Context) (leave func(), err error) {
	if checkout.PriorityOf(ctx) != checkout.PriorityReport {
		return r.slots.Enter(ctx)
	}
	leaveReports, err := r.reports.Enter(ctx)
	if err != nil {
		return nil, err
	}
	leaveSlot, err := r.slots.Enter(ctx)
	if err != nil {
		leaveReports()
		return nil, err
	}
	return func() { leaveSlot(); leaveReports() }, nil
}

// start runs f in a goroutine, with a context that only close cancels. It reports false if the runner is closed.
func (r *runner) start(ctx context.Context, f func(context.Context)) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	r.cancels[&cancel] = struct{}{}
	r.running.Go(func() {
		defer cancel()
		f(ctx)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.cancels, &cancel)
	})
	return true
}

// close cancels the running transactions and waits for them.
func (r *runner) close() {
	r.mu.Lock()
	r.closed = true
	for cancel := range r.cancels {
		(*cancel)()
	}
	r.mu.Unlock()
	r.running.Wait()
}
