package checkout

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// Carts is what checkouts need of a [cart.Service], whose clock and scheduler they share.
type Carts interface {
	Read(ctx context.Context, id cart.ID, a cart.Access, c *cart.Context) (*cart.State, error)
	Inspect(ctx context.Context, id cart.ID, a cart.Access, c *cart.Context) (*cart.State, error)
	ClearSale(ctx context.Context, id cart.ID, sold rules.Claim) (done bool, err error)
	List(ctx context.Context, q cart.Search) (cart.Page, error)

	Erase(ctx context.Context, q *cart.Request) (cart.Reached, error)
	Erased(ctx context.Context, id cart.ID) (bool, error)
	CartsOf(ctx context.Context, customer string) ([]cart.Listed, error)
	EraseCustomer(ctx context.Context, customer string, want cart.Durability) (cart.Reached, error)
	ErasedCarts(ctx context.Context, customer string) ([]cart.ID, error)
	StoredErasures(ctx context.Context, after cart.ID) (erased []cart.ID, next cart.ID, err error)
	ExpiredCustomers(ctx context.Context, after *cart.Position) (carts []cart.Listed, next *cart.Position, err error)

	Limits() cart.Limits
	Moment() rules.Moment
	Scheduler() cart.Scheduler
}

var _ Carts = (*cart.Service)(nil)

// Options configure a Service. Carts and Ledger are required.
type Options struct {
	Carts  Carts
	Ledger Ledger
	TTL    time.Duration // DefaultTTL where zero
	// Timeout is how long a request waits for each call to the ledger; DefaultTimeout if zero.
	Timeout time.Duration
	// Gate returns why nothing may be opened or completed at present, or nil. Clients are told its text.
	Gate   func() error
	Logger *slog.Logger

	AbandonedAfter time.Duration           // since the last write to a cart; 0: never
	CartJSON       func(*cart.View) []byte // the body of an abandoned cart
	// Region names the store that is searched for abandoned carts: nodes with the same name go on where any of them left off.
	Region string
}

// Service opens and closes checkouts at one node. Its methods may be called from many goroutines.
type Service struct {
	carts     Carts
	ledger    Ledger
	ttl       time.Duration
	timeout   time.Duration
	gate      func() error
	log       *slog.Logger
	scheduler cart.Scheduler

	abandonedAfter time.Duration
	cartJSON       func(*cart.View) []byte
	region         string

	cleared   cleared
	uncleared map[ID]*uncleared // only poll uses it
	erasures  erasures
	search    abandonedSearch
	counts    counts

	expiryHalvings atomic.Int32 // of the batch, after failures
}

// New returns a Service. It does not ask the ledger, which may be away.
func New(o Options) *Service {
	return &Service{
		carts: o.Carts, ledger: o.Ledger, ttl: cmp.Or(o.TTL, DefaultTTL), timeout: cmp.Or(o.Timeout, DefaultTimeout), gate: o.Gate,
		log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), scheduler: o.Carts.Scheduler(),
		abandonedAfter: o.AbandonedAfter, cartJSON: o.CartJSON, region: o.Region,
	}
}

// DefaultTimeout is the default of [Options.Timeout].
const DefaultTimeout = time.Second

// batchWait is the timeout for a batch of background work.
const batchTimeout = 10 * time.Second

// Timeout returns how long a request waits for each call to the ledger.
func (s *Service) Timeout() time.Duration { return s.timeout }

var trusted = cart.Access{Trusted: true}

func (s *Service) now() time.Time { return s.carts.Moment().UTC().Truncate(time.Millisecond) }

// surelyNow is the earliest that it may be. What cannot be undone goes by this, for a clock may have leapt.
func (s *Service) earliestNow() time.Time {
	m := s.carts.Moment()
	return m.Add(m.Doubt).UTC().Truncate(time.Millisecond)
}

// ask makes one call to the ledger. What is no answer becomes an error of the reason Unavailable.
func (s *Service) callLedger(ctx context.Context, wait time.Duration, call func(context.Context) error) error {
	ctx, cancel := s.scheduler.WithTimeout(ctx, wait)
	defer cancel()
	switch err := call(ctx); {
	case err == nil:
		return nil
	case errors.Is(err, ErrNotFound):
		return ErrNotFound
	case errors.Is(err, ErrErased):
		return cart.ErrNotFound
	case errors.Is(err, ErrIncomplete):
		return &cart.Error{Reason: Unavailable, Detail: "the ledger has lost data that may include this checkout and is waiting for a restore; retry later", Err: err}
	default:
		return &cart.Error{Reason: Unavailable, Detail: "the ledger is unavailable; the request may still take effect, so retry it", Err: err}
	}
}

// selling returns why this node must not open or complete a checkout, or nil.
func (s *Service) checkGate() error {
	if s.gate == nil {
		return nil
	}
	if err := s.gate(); err != nil {
		return &cart.Error{Reason: Unavailable, Detail: err.Error()}
	}
	return nil
}
