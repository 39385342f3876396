package payment

import (
	"context"
	"maps"
	"sync"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/internal/base/retry"
)

const (
	// callInterval separates the calls that shoppers cause for one checkout, because each uses up the provider's quota.
	callInterval = time.Second
	// maxPacing is the longest wait for a slot.
	maxPacing = 10 * time.Second
	// sweepInterval is how often the pacer forgets idle checkouts.
	sweepInterval = time.Minute
)

var errBusy = &rules.Error{Reason: checkout.Unavailable, Detail: "too many requests are waiting for this checkout's payment; retry later"}

// pacer hands out the times at which calls may begin. The zero value is ready.
type pacer struct {
	mu      sync.Mutex
	next    map[checkout.ID]time.Time   // the first free slot
	waiting map[checkout.ID]*settlement // settlements that have not read their checkouts yet
	sweptAt time.Time
}

// settlement is the result that several requests wait for.
type settlement struct {
	done   chan struct{}
	result Result
	err    error
}

// reserveLocked takes the next slot of a checkout, and returns the time until it.
func (p *pacer) reserveLocked(id checkout.ID) (time.Duration, error) {
	now := time.Now()
	if p.next == nil {
		p.next, p.waiting = make(map[checkout.ID]time.Time), make(map[checkout.ID]*settlement)
	}
	if now.Sub(p.sweptAt) > sweepInterval {
		p.sweptAt = now
		maps.DeleteFunc(p.next, func(_ checkout.ID, next time.Time) bool { return next.Before(now) })
	}
	wait := max(p.next[id].Sub(now), 0)
	if wait > maxPacing {
		return 0, errBusy
	}
	p.next[id] = now.Add(wait + callInterval)
	return wait, nil
}

func (p *pacer) reserve(id checkout.ID) (time.Duration, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reserveLocked(id)
}

// join returns the settlement that is waiting for a slot. If there is none, it offers own instead, and reserves a slot for it.
func (p *pacer) join(id checkout.ID, own *settlement) (_ *settlement, wait time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if other := p.waiting[id]; other != nil {
		return other, 0, nil
	}
	wait, err = p.reserveLocked(id)
	if wait > 0 {
		p.waiting[id] = own
	}
	return own, wait, err
}

// begin closes the waiting settlement to later requests, which must not get a reply that predates them.
func (p *pacer) begin(id checkout.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.waiting, id)
}

// awaitSlot waits until the next call may begin.
func (k *checker) awaitSlot(ctx context.Context) error {
	if !k.shopper || k.hasSlot {
		k.hasSlot = false
		return nil
	}
	wait, err := k.pacer.reserve(k.id)
	if wait == 0 {
		return err
	}
	k.stale = true
	if !retry.Sleep(ctx, wait) {
		return errBusy
	}
	return nil
}

// settleTogether is like settle, but shares the work with the other requests that wait for the same slot.
func (k *checker) settleTogether(ctx context.Context) (Result, error) {
	own := &settlement{done: make(chan struct{}), err: errBusy}
	defer close(own.done)
	joined, wait, err := k.pacer.join(k.id, own)
	if err != nil {
		return Result{}, err
	}
	if joined != own {
		<-joined.done // its deadline is earlier than that of ctx
		return joined.result, joined.err
	}
	if wait > 0 {
		retry.Sleep(ctx, wait) // if ctx ends, so does the read
		k.pacer.begin(k.id)
		if err := k.read(ctx); err != nil {
			own.err = err
			return Result{}, err
		}
	}
	k.hasSlot = true
	own.result, own.err = k.settle(ctx)
	return own.result, own.err
}
