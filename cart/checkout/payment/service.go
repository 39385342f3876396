package payment

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// RequestTimeout bounds [Service.Pay] and [Service.Settle]. It allows for replacing a payment, which takes two calls.
const RequestTimeout = 25 * time.Second

// Ledger is the part of the ledger that schedules checks and records refunds. Package sqlledger documents its methods.
type Ledger interface {
	LeaseWatches(ctx context.Context, now time.Time, limit int) ([]checkout.WatchLease, error)
	RestartWatches(ctx context.Context, id checkout.ID, attempts []int, now time.Time) error
	EndWatch(ctx context.Context, lease checkout.WatchLease) (refunded bool, _ error)
	RecordProcessing(ctx context.Context, id checkout.ID, attempt int, refunding bool, now time.Time) error
	RecordRefund(ctx context.Context, id checkout.ID, attempt int, now time.Time) (_ checkout.Refund, owed bool, _ error)
}

// Options configures a [Service]. Only Logger is optional.
type Options struct {
	Checkouts *checkout.Service
	Ledger    Ledger // the ledger of Checkouts
	Endpoint  Endpoint
	Logger    *slog.Logger
}

// Service takes payments on one node. It is safe for concurrent use.
type Service struct {
	checkouts *checkout.Service
	ledger    Ledger
	endpoint  Endpoint
	log       *slog.Logger
	pacer     pacer

	refunded, refundsFailed, refundsWithheld atomic.Int64

	failure atomic.Pointer[Failure] // nil if the latest call to create a payment got a reply
}

// New returns a Service. The caller must run both [Service.Run] and that of the checkout service.
func New(o Options) *Service {
	return &Service{checkouts: o.Checkouts, ledger: o.Ledger, endpoint: o.Endpoint, log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler))}
}

// Stats counts a node's refunds since startup.
type Stats struct {
	Refunded        int64 // confirmed refunds whose watches this node has ended
	RefundsFailed   int64 // calls for a refund that ended in an error
	RefundsWithheld int64 // refunds that this node was the first to leave to staff
}

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	return Stats{Refunded: s.refunded.Load(), RefundsFailed: s.refundsFailed.Load(), RefundsWithheld: s.refundsWithheld.Load()}
}

// Failure is a call to create a payment that got no valid reply.
type Failure struct {
	At    time.Time
	Cause string
}

// failureLifetime is how long a [Failure] is reported. A node calls the endpoint only for shoppers, so it may not notice a recovery.
const failureLifetime = 15 * time.Minute

// RecentFailure returns the failure of this node's latest call to create a payment. It returns nil if that call got a reply, or
// was long ago. Other calls do not count, because a shopper can pay while refunds fail, for example.
func (s *Service) RecentFailure() *Failure {
	f := s.failure.Load()
	if f == nil || s.checkouts.Now().Sub(f.At) > failureLifetime {
		return nil
	}
	return f
}

// recordCreation records the result of a call to create a payment.
func (s *Service) recordCreation(err error) {
	var f *Failure
	if err != nil {
		f = &Failure{At: s.checkouts.Now(), Cause: err.Error()}
	}
	s.failure.Store(f)
}

// Outcome tells the caller of [Service.Pay] or [Service.Settle] what to do next. Its values are those of the HTTP API.
type Outcome string

// The outcomes of a request.
const (
	Completed      Outcome = "completed"       // the checkout is sold
	ActionRequired Outcome = "action-required" // the shopper must visit Result.URL
	InProgress     Outcome = "processing"      // any other attempt is pending, or a payment that can still buy is processing
	Unpaid         Outcome = "unpaid"          // no attempt is pending, and the checkout can be paid
	Closed         Outcome = "closed"          // the checkout is expired, canceled or refused a payment, or another was sold
)

// Result is the result of a request. Several requests may share its checkout, so callers must not modify it.
type Result struct {
	Outcome  Outcome
	URL      string // for ActionRequired
	Message  string // for Unpaid; may be empty
	Checkout *checkout.Checkout
	// Started reports that the request has started an attempt. It is valid even if the request returns an error.
	Started bool
}

var trusted = cart.Access{Trusted: true}

// detach returns the context of a request. A client that disconnects must not interrupt a payment halfway.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), RequestTimeout)
}

// callLedger runs one call of s.ledger with the usual timeout.
func (s *Service) callLedger(ctx context.Context, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.checkouts.Timeout())
	defer cancel()
	if err := call(ctx); err != nil {
		return &rules.Error{Reason: checkout.Unavailable, Detail: "the ledger is unavailable; retry the request", Err: err}
	}
	return nil
}

func (s *Service) restart(ctx context.Context, id checkout.ID, attempts ...int) error {
	return s.callLedger(ctx, func(ctx context.Context) error { return s.ledger.RestartWatches(ctx, id, attempts, s.checkouts.Now()) })
}

func hasReason(err error, reason rules.Reason) bool {
	e, ok := errors.AsType[*rules.Error](err)
	return ok && e.Reason == reason
}
