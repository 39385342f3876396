package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
)

const (
	maxInFlight = 64
	// maxAbandoned leaves room for the events of checkouts while a slow receiver works through abandoned carts.
	maxAbandoned  = 48
	pollEvery     = 500 * time.Millisecond
	outboxTimeout = 2 * time.Second
	// lease outlasts a try, with time to note its outcome.
	lease = 2 * responseTimeout
	// maxFailure is how many characters of a failure are kept.
	maxFailure = 200
)

// Outbox has the events that are to be sent. See [sqlledger.Ledger] for its methods.
type Outbox interface {
	LeaseLimited(ctx context.Context, now, until time.Time, limit, maxAbandoned int) ([]sqlledger.Event, error)
	Settle(ctx context.Context, outcomes []sqlledger.Outcome) error
}

var _ Outbox = (*sqlledger.Ledger)(nil)

// Options say what a Sender sends, and where to. Logger and Timeout are optional.
type Options struct {
	URL     string
	Secrets func() Secrets // asked for each try
	Outbox  Outbox
	Render  func(*checkout.Checkout) []byte // as JSON
	Logger  *slog.Logger
	Timeout time.Duration // for a call to the outbox; at least 2 s
}

// Stats count the tries of a Sender. GivenUp are those of Failed that were the last of their event.
type Stats struct{ Delivered, Failed, GivenUp int64 }

// Sender sends the events of an outbox, which it may share with others.
type Sender struct {
	opts      Options
	client    *http.Client
	pollEvery time.Duration

	delivered, failed, givenUp        atomic.Int64
	logFailure, logDropped, logOutbox rate.Sometimes
}

// NewSender returns a sender that does nothing until Run.
func NewSender(opts Options) *Sender {
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	opts.Timeout = max(opts.Timeout, outboxTimeout)
	return &Sender{
		opts:       opts,
		client:     newClient(),
		pollEvery:  pollEvery,
		logFailure: rate.Sometimes{Interval: time.Minute},
		logDropped: rate.Sometimes{Interval: time.Minute},
		logOutbox:  rate.Sometimes{Interval: time.Minute},
	}
}

// Stats may be called from any goroutine.
func (s *Sender) Stats() Stats { return Stats{s.delivered.Load(), s.failed.Load(), s.givenUp.Load()} }

// Run sends until ctx ends. Then it breaks off what is under way, and gives that back to the outbox.
func (s *Sender) Run(ctx context.Context) {
	defer s.client.CloseIdleConnections()
	poll := time.NewTicker(s.pollEvery)
	defer poll.Stop()
	w := window{Sender: s, abandoned: make(map[string]bool), ended: make(chan sqlledger.Outcome, maxInFlight), backlog: true}
	for ctx.Err() == nil {
		err := w.settle(ctx)
		if err == nil {
			err = w.fill(ctx)
		}
		if err != nil && ctx.Err() == nil {
			s.logOutbox.Do(func() { s.opts.Logger.Warn("webhook delivery paused: cannot use the ledger; retrying", "error", err) })
		}
		select {
		case outcome := <-w.ended:
			w.unsettled = append(w.unsettled, outcome)
		case <-poll.C:
			w.backlog = true
		case <-ctx.Done():
		}
	}
	w.attempts.Wait()
	_ = w.settle(context.WithoutCancel(ctx)) // else their leases run out
}

// window is the events that a sender has leased.
type window struct {
	*Sender
	leased    int
	abandoned map[string]bool // the ids of the leased events of abandoned carts
	attempts  sync.WaitGroup
	ended     chan sqlledger.Outcome
	unsettled []sqlledger.Outcome
	backlog   bool // more may be due
}

// fill leases as many events as there is room for, and begins to send them.
func (w *window) fill(ctx context.Context) error {
	free := maxInFlight - w.leased
	if free == 0 || !w.backlog {
		return nil
	}
	leaseCtx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	now := time.Now()
	events, err := w.opts.Outbox.LeaseLimited(leaseCtx, now, now.Add(lease), free, maxAbandoned-len(w.abandoned))
	w.leased += len(events)
	for _, e := range events {
		if e.Type == sqlledger.Abandoned {
			w.abandoned[e.ID] = true
		}
		w.attempts.Go(func() { w.ended <- w.attempt(ctx, e) })
	}
	w.backlog = err == nil && (len(events) == free || len(w.abandoned) == maxAbandoned)
	return err
}

// settle tells the outbox of all tries that have ended.
func (w *window) settle(ctx context.Context) error {
	for range len(w.ended) {
		w.unsettled = append(w.unsettled, <-w.ended)
	}
	if len(w.unsettled) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.opts.Timeout)
	defer cancel()
	if err := w.opts.Outbox.Settle(ctx, w.unsettled); err != nil {
		return err
	}
	w.leased -= len(w.unsettled)
	for _, o := range w.unsettled {
		delete(w.abandoned, o.ID)
	}
	w.unsettled = nil
	return nil
}

func (s *Sender) attempt(ctx context.Context, e sqlledger.Event) sqlledger.Outcome {
	err := s.post(ctx, e)
	o := sqlledger.Outcome{ID: e.ID, Lease: e.Due, Progress: e.Progress}
	switch {
	case err == nil:
		s.delivered.Add(1)
		o.Delivered = true
	case isGone(err):
		s.failed.Add(1)
		o.Delivered = true
		s.logDropped.Do(func() { s.opts.Logger.Info("dropping a webhook that the receiver rejected with 410", "id", e.ID) })
	case ctx.Err() != nil && !errors.As(err, new(statusError)): // not the receiver's fault
		o.Due = time.Now()
	default:
		o.Tries++
		o.Due, o.Failure = nextAttempt(o.Tries, err, time.Now()), fmt.Sprintf("%.*v", maxFailure, err)
		s.report(o)
	}
	return o
}

func (s *Sender) report(o sqlledger.Outcome) {
	s.failed.Add(1)
	if o.Due.IsZero() {
		s.givenUp.Add(1)
		s.opts.Logger.Error("giving up on a webhook after its last attempt; fix the receiver, then run cartd webhooks resend", "id", o.ID, "tries", o.Tries, "error", o.Failure)
		return
	}
	s.logFailure.Do(func() {
		s.opts.Logger.Warn("webhook delivery failed; it will be retried", "id", o.ID, "error", o.Failure)
	})
}
