package webhook

import (
	"context"
	"sync"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/adaptive"
)

// The number of attempts in flight adapts to the receiver, whose workers also serve the shop's pages and quotes.
const (
	minInFlight, maxInFlight = 4, 64
	// growthPerPoll keeps a backlog from arriving at once, before the first responses can show that it queues.
	growthPerPoll = 8
)

// notableWait is how long a paid order must have waited for a free place to be reported.
const notableWait = 5 * time.Second

// window tracks the events that a sender has leased.
type window struct {
	*Sender
	leased    int
	abandoned map[string]bool // ids of the leased abandoned-cart events
	attempts  sync.WaitGroup
	ended     chan result
	unsettled []sqlledger.Outcome
	backlog   bool // more events may be due
	limit     *adaptive.Limit
	ceiling   int // of the attempts in flight, until the next poll
	timeouts  timeoutFilter
	hadRoomAt time.Time // when a lease last left a place free
}

// result describes a finished attempt.
type result struct {
	outcome sqlledger.Outcome
	sample  adaptive.Sample
}

func newWindow(s *Sender) *window {
	w := &window{
		Sender:    s,
		hadRoomAt: time.Now(),
		abandoned: make(map[string]bool),
		ended:     make(chan result, maxInFlight),
		limit:     adaptive.New(adaptive.Options{Min: minInFlight, Max: maxInFlight, Timeout: responseTimeout}),
	}
	w.poll()
	return w
}

// poll makes the next fill look for due events.
func (w *window) poll() {
	w.backlog = true
	w.ceiling = w.leased + growthPerPoll
	if w.limit.Delayed() {
		w.ceiling = max(w.leased+1, growthPerPoll)
	}
}

func (w *window) receive(r result) {
	w.unsettled = append(w.unsettled, r.outcome)
	timedOutInQueue := w.timeouts.observe(time.Now(), r)
	if r.outcome.Delivered || timedOutInQueue {
		w.limit.Record(time.Now(), r.sample)
	}
}

// fill leases due events up to the in-flight limit and starts sending them.
func (w *window) fill(ctx context.Context) error {
	now := time.Now()
	limit, _ := w.limit.Value(now)
	maxAbandoned := limit * 3 / 4                    // so that a slow receiver's backlog of abandoned carts cannot block checkout events
	surplus := max(0, len(w.abandoned)-maxAbandoned) // leased before the limit fell
	free := min(limit+surplus, w.ceiling, maxInFlight) - w.leased
	if free <= 0 || !w.backlog {
		return nil
	}
	leaseCtx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	leasedAt := w.opts.Now()
	events, err := w.opts.Outbox.Lease(leaseCtx, leasedAt, leasedAt.Add(lease), free, max(0, maxAbandoned-len(w.abandoned)))
	w.leased += len(events)
	for _, e := range events {
		if e.Type == sqlledger.Abandoned {
			w.abandoned[e.ID] = true
		}
		w.noteWait(now, e, leasedAt.Sub(e.At))
		w.start(ctx, e)
	}

	if len(events) < free {
		w.hadRoomAt = now
	}
	w.backlog = err == nil && (len(events) == free || len(w.abandoned) >= maxAbandoned)
	if w.backlog {
		w.limit.Exhausted(now)
	}
	return err
}

// noteWait records a paid order whose first attempt has waited long for a free place.
func (w *window) noteWait(now time.Time, e sqlledger.Event, age time.Duration) {
	isNewOrder := e.Type == sqlledger.Completed && e.Tries == 0
	wait := min(age, now.Sub(w.hadRoomAt)) // any earlier wait had another cause, such as an outage
	if isNewOrder && wait >= notableWait {
		w.paced.Store(&PacedOrder{SentAt: now, Wait: wait, InFlight: w.leased})
	}
}

func (w *window) start(ctx context.Context, e sqlledger.Event) {
	sample := adaptive.Sample{Kind: string(e.Type), InFlight: w.leased}
	w.attempts.Go(func() {
		began := time.Now()
		outcome := w.attempt(ctx, e)
		sample.Took = time.Since(began)
		w.ended <- result{outcome, sample}
	})
}

// settle records the outcomes of all finished attempts in the outbox. After an error it keeps them for the next call.
func (w *window) settle(ctx context.Context) error {
	for range len(w.ended) {
		w.receive(<-w.ended)
	}
	if len(w.unsettled) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	if err := w.opts.Outbox.Settle(ctx, w.unsettled); err != nil {
		w.hadRoomAt = time.Now() // orders are waiting for the ledger, not for the receiver
		return err
	}
	w.leased -= len(w.unsettled)
	for _, o := range w.unsettled {
		delete(w.abandoned, o.ID)
	}
	w.unsettled = nil
	return nil
}
