package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
)

const (
	pollEvery     = 500 * time.Millisecond
	outboxTimeout = 2 * time.Second
	// lease is long enough for one attempt and for recording its outcome.
	lease = 2 * responseTimeout
	// maxFailure is the maximum number of characters stored of an attempt's error.
	maxFailure = 200
)

// Outbox is the queue of undelivered events. See [sqlledger.Ledger] for its methods.
type Outbox interface {
	Lease(ctx context.Context, now, until time.Time, limit, maxAbandoned int) ([]sqlledger.Event, error)
	Settle(ctx context.Context, outcomes []sqlledger.Outcome) error
}

var _ Outbox = (*sqlledger.Ledger)(nil)

// Options configures a [Sender]. Logger, Timeout and Now are optional.
type Options struct {
	URL     string
	Secrets func() Secrets // called for each attempt
	Outbox  Outbox
	Render  func(*checkout.Checkout) []byte // renders a checkout as JSON
	Logger  *slog.Logger
	Timeout time.Duration // for each call to the outbox; at least 2 s is used

	// Now is the clock for the times that others compare with theirs: those of leases, retries and signatures.
	Now func() time.Time
}

// Stats counts a sender's delivery attempts. GivenUp counts the failed attempts after which an event was given up;
// Failed includes them.
type Stats struct {
	Delivered, Failed, GivenUp int64
	Paced                      *PacedOrder // the latest, or nil
}

// PacedOrder describes a paid order that had to wait, because the receiver was busy with other events.
type PacedOrder struct {
	SentAt   time.Time
	Wait     time.Duration
	InFlight int // attempts at that time
}

// Sender delivers the events of an outbox. Several senders may share one outbox.
type Sender struct {
	opts      Options
	client    *http.Client
	pollEvery time.Duration

	delivered, failed, givenUp        atomic.Int64
	paced                             atomic.Pointer[PacedOrder]
	logFailure, logDropped, logOutbox rate.Sometimes
}

// NewSender returns a sender. It sends nothing until [Sender.Run] is called.
func NewSender(opts Options) *Sender {
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	opts.Timeout = max(opts.Timeout, outboxTimeout)
	if opts.Now == nil {
		opts.Now = time.Now
	}
	return &Sender{
		opts:       opts,
		client:     newClient(new(net.Dialer).DialContext),
		pollEvery:  pollEvery,
		logFailure: rate.Sometimes{Interval: time.Minute},
		logDropped: rate.Sometimes{Interval: time.Minute},
		logOutbox:  rate.Sometimes{Interval: time.Minute},
	}
}

// Stats returns the sender's counters. It is safe for concurrent use.
func (s *Sender) Stats() Stats {
	return Stats{s.delivered.Load(), s.failed.Load(), s.givenUp.Load(), s.paced.Load()}
}

// Run delivers events until ctx is done. It then aborts the attempts in flight and returns their events to the outbox.
func (s *Sender) Run(ctx context.Context) {
	defer s.client.CloseIdleConnections()
	poll := time.NewTicker(s.pollEvery)
	defer poll.Stop()
	w := newWindow(s)
	for ctx.Err() == nil {
		err := w.settle(ctx)
		if err == nil {
			err = w.fill(ctx)
		}
		if err != nil && ctx.Err() == nil {
			s.logOutbox.Do(func() { s.opts.Logger.Warn("webhook delivery paused: cannot use the ledger; retrying", "error", err) })
		}
		select {
		case result := <-w.ended:
			w.receive(result)
		case <-poll.C:
			w.poll()
		case <-ctx.Done():
		}
	}
	w.attempts.Wait()
	_ = w.settle(context.WithoutCancel(ctx)) // on failure, the leases simply expire
}

// attempt sends an event once. A paid order leaves the outbox only if the receiver acknowledges it, because the shop may
// have no other record of it. A receiver may reject the other types with 410.
func (s *Sender) attempt(ctx context.Context, e sqlledger.Event) sqlledger.Outcome {
	isOrder := e.Type == sqlledger.Completed
	body, err := s.post(ctx, e)
	if err == nil && isOrder && isWebPage(body) {
		err = errWebPage
	}

	o := sqlledger.Outcome{ID: e.ID, Lease: e.Due, Progress: e.Progress}
	switch {
	case err == nil:
		s.delivered.Add(1)
		o.Delivered = true
	case isGone(err) && !isOrder:
		s.failed.Add(1)
		o.Delivered = true
		s.logDropped.Do(func() { s.opts.Logger.Info("dropping a webhook that the receiver rejected with 410", "id", e.ID) })
	case ctx.Err() != nil && !errors.As(err, new(statusError)): // aborted by shutdown, so the attempt does not count
		o.Due = s.opts.Now()
	default:
		o.Tries++
		o.Due, o.Failure = nextAttempt(o.Tries, err, s.opts.Now()), fmt.Sprintf("%.*v", maxFailure, err)
		s.report(o)
	}
	return o
}

func (s *Sender) report(o sqlledger.Outcome) {
	s.failed.Add(1)
	if o.Due.IsZero() {
		s.givenUp.Add(1)
		s.opts.Logger.Error("giving up on a webhook after its last attempt; fix the receiver, then run cartd webhooks resend",
			"id", o.ID, "tries", o.Tries, "error", o.Failure)
		return
	}
	s.logFailure.Do(func() {
		s.opts.Logger.Warn("webhook delivery failed; it will be retried", "id", o.ID, "error", o.Failure)
	})
}
