package checkout

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/privacy"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// Options configures a [Service]. Carts and Ledger are required.
type Options struct {
	Carts  Carts
	Ledger Ledger
	TTL    time.Duration // time from opening until a checkout expires; DefaultTTL if zero
	// Timeout is how long a request waits for each call to the ledger; DefaultTimeout if zero.
	Timeout time.Duration
	// Gate, if not nil, is called before a checkout is opened or completed, or its payment is changed. If it returns an
	// error, the request fails with the reason [Unavailable], and clients see the error's text. An error also pauses the
	// search for abandoned carts.
	Gate   func() error
	Logger *slog.Logger
	// Quotes prices an offer when its checkout is opened. If nil, there is no quote endpoint.
	Quotes *quote.Service
	// ShareGuestOrders gives a customer the orders that a guest completed before the login, although the guest may be another
	// person. By default, the customer's export has nothing of a guest cart that had such a sale, and the customer cannot read
	// its checkouts up to that sale.
	ShareGuestOrders bool
	// QueueDir, if not empty, is a directory that keeps merges of customers and a back end's erasures through a crash, while
	// they wait for the ledger. Only one Service may use it.
	QueueDir string

	AbandonedAfter time.Duration            // time without writes after which a cart is abandoned; 0 disables the search
	CartJSON       func(*rules.View) []byte // renders an abandoned cart for its webhook; required if AbandonedAfter is set
	// Region identifies the store that is searched for abandoned carts. Nodes with the same Region share their search
	// progress.
	Region string
}

// Service opens, completes and cancels checkouts on one node. It is safe for concurrent use.
type Service struct {
	carts     Carts
	ledger    Ledger
	quotes    *quote.Service
	ttl       time.Duration
	timeout   time.Duration
	gate      func() error
	log       *slog.Logger
	scheduler cart.Scheduler

	separateGuestOrders bool

	abandonedAfter time.Duration
	cartJSON       func(*rules.View) []byte
	region         string

	cleared        cleared
	uncleared      map[ID]*uncleared    // used only by poll
	erasures       retryQueue[rules.ID] // from the file of a release up to 0.11.0, which promised to wait for no order
	savedDeletions retryQueue[rules.ID] // of carts that a back end deleted
	deletions      retryQueue[rules.ID] // of carts that a shopper deleted
	purgedErasures retryQueue[rules.ID] // of carts that have no tombstone
	merges         retryQueue[privacy.Merge]
	search         abandonedSearch
	counts         counts
	watchesDue     chan struct{}

	expiryHalvings atomic.Int32 // number of times the expiry batch size is halved because of recent failures
}

// New returns a Service. It does not contact the ledger, so it works while the ledger is unavailable.
func New(o Options) *Service {
	if o.Quotes == nil {
		o.Quotes = quote.New(quote.Options{Carts: o.Carts})
	}
	s := &Service{
		carts: o.Carts, ledger: o.Ledger, gate: o.Gate,
		ttl: cmp.Or(o.TTL, DefaultTTL), timeout: cmp.Or(o.Timeout, DefaultTimeout),
		log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), scheduler: o.Carts.Scheduler(),
		abandonedAfter: o.AbandonedAfter, cartJSON: o.CartJSON, region: o.Region, quotes: o.Quotes,
		separateGuestOrders: !o.ShareGuestOrders, watchesDue: make(chan struct{}, 1),
	}
	if o.QueueDir != "" {
		s.loadQueues(o.QueueDir)
	}
	return s
}

// DefaultTimeout is the default of [Options.Timeout].
const DefaultTimeout = time.Second

// batchTimeout is the timeout for a batch of background work.
const batchTimeout = 10 * time.Second

// Timeout returns how long a request waits for each call to the ledger.
func (s *Service) Timeout() time.Duration { return s.timeout }

var trusted = cart.Access{Trusted: true}

func (s *Service) now() time.Time { return s.carts.Moment().UTC().Truncate(time.Millisecond) }

// earliestNow returns a lower bound on the true current time: the clock's time, moved back by as much as the clock may
// be ahead. Irreversible actions use it, because the clock may have jumped forward.
func (s *Service) earliestNow() time.Time {
	m := s.carts.Moment()
	return m.Add(m.Doubt).UTC().Truncate(time.Millisecond)
}

// callLedger runs one ledger call with the timeout wait, and translates its error. ErrNotFound and the
// rejections of a payment stay as they are, ErrErased becomes rules.ErrNotFound, and any other error is wrapped with the
// reason Unavailable.
func (s *Service) callLedger(ctx context.Context, wait time.Duration, call func(context.Context) error) error {
	ctx, cancel := s.scheduler.WithTimeout(ctx, wait)
	defer cancel()
	switch err := call(ctx); {
	case err == nil, isPaymentPending(err), hasReason(err, hold.Unavailable), errors.Is(err, ErrCheckoutErased):
		return err
	case errors.Is(err, hold.ErrNoTables):
		return errNoHolds
	case errors.Is(err, hold.ErrPaused):
		return errHoldsPaused
	case errors.Is(err, ErrNoWatchTable):
		return errNoWatches
	case errors.Is(err, ErrRefundOwed):
		return errFarTooLate
	case errors.Is(err, ErrNoPayments):
		return errNoPayments
	case errors.Is(err, ErrNotFound):
		return ErrNotFound
	case errors.Is(err, ErrErased):
		return rules.ErrNotFound
	case errors.Is(err, ErrIncomplete):
		return &rules.Error{
			Reason: Unavailable,
			Detail: "the ledger has lost data that may include this checkout and is waiting for a restore; retry later",
			Err:    err,
		}
	default:
		return &rules.Error{Reason: Unavailable, Detail: LedgerDown, Err: err}
	}
}

// LedgerDown is the detail of an error whose call may or may not have reached the ledger.
const LedgerDown = "the ledger is unavailable; the request may still take effect, so retry it"

// checkGate returns an Unavailable error if Options.Gate currently forbids opening and completing checkouts.
func (s *Service) checkGate() error {
	if s.gate == nil {
		return nil
	}
	if err := s.gate(); err != nil {
		return &rules.Error{Reason: Unavailable, Detail: err.Error()}
	}
	return nil
}

// Stats holds a node's checkout counters since startup, and its latest observations of the ledger.
type Stats struct {
	Opened, Completed, Cancelled, Expired int64 // checkouts
	Abandoned                             int64 // carts
	Conflicts, Unavailable                int64 // requests rejected with these reasons
	NeverCleared                          int64 // sales whose clearing was given up because their entries did not arrive within two days

	PaymentsStarted, PaymentsFailed, PaymentsCompleted int64 // payment attempts
	PaymentPending                                     int64 // requests rejected with a [PaymentPendingError]
	HoldsRefused                                       int64 // requests rejected because a hold did not fit

	Uncleared int64 // sales, by any node, whose clearing is overdue
	LedgerErr error // error of the last ledger poll, or nil
}

type counts struct {
	opened, completed, cancelled, expired, abandoned atomic.Int64
	conflicts, unavailable, neverCleared, uncleared  atomic.Int64
	ledgerErr                                        atomic.Pointer[error]

	paymentsStarted, paymentsFailed, paymentsCompleted, paymentPending, holdsRefused atomic.Int64
}

// countOutcome increments the counter for the reason of *err if that reason has one.
// It takes a pointer so that it can be deferred.
func (c *counts) countOutcome(err *error) {
	switch {
	case refusedForHolds(*err):
		c.holdsRefused.Add(1)
	case hasReason(*err, Conflict):
		c.conflicts.Add(1)
	case hasReason(*err, Unavailable):
		c.unavailable.Add(1)
	case hasReason(*err, PaymentInProgress):
		c.paymentPending.Add(1)
	}
}

// Stats returns the current statistics without contacting the ledger.
func (s *Service) Stats() Stats {
	c := &s.counts
	stats := Stats{
		Opened: c.opened.Load(), Completed: c.completed.Load(), Cancelled: c.cancelled.Load(), Expired: c.expired.Load(),
		Abandoned: c.abandoned.Load(), Conflicts: c.conflicts.Load(), Unavailable: c.unavailable.Load(),
		NeverCleared: c.neverCleared.Load(), Uncleared: c.uncleared.Load(),
		PaymentsStarted: c.paymentsStarted.Load(), PaymentsFailed: c.paymentsFailed.Load(),
		PaymentsCompleted: c.paymentsCompleted.Load(), PaymentPending: c.paymentPending.Load(), HoldsRefused: c.holdsRefused.Load(),
	}
	if err := c.ledgerErr.Load(); err != nil {
		stats.LedgerErr = *err
	}
	return stats
}
