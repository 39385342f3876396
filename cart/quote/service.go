package quote

import (
	"cmp"
	"context"
	"iter"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Carts is the subset of [cart.Service] that a [Service] needs.
type Carts interface {
	Read(ctx context.Context, id rules.ID, a cart.Access, c *rules.Context) (*rules.State, error)
	Limits() rules.Limits
	Prices() cart.Prices
	HasLiveCatalog() bool
	InShopScope(state *rules.State) bool
}

// Options configure a [Service]. Only Carts is required.
type Options struct {
	Carts   Carts
	Shop    Shop          // nil if the shop has no quote endpoint
	Timeout time.Duration // for each call to one of the shop's endpoints; DefaultTimeout if zero
	// Gate, if not nil, is called for each quote. While it returns an error, the shop is treated as not responding.
	Gate func() error
	// TracksUsage says that the caller runs [Service.TrackUsage]. Otherwise it is unknown how much of a limited product is sold.
	TracksUsage bool
}

// DefaultTimeout is the default of [Options.Timeout].
const DefaultTimeout = 2 * time.Second

// Service computes quotes on one node. It is safe for concurrent use.
type Service struct {
	carts   Carts
	shop    Shop
	timeout time.Duration
	gate    func() error
	cache   cache
	usage   *hold.Cache

	quotes, cacheHits, unavailable, repricedLines atomic.Uint64
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{carts: o.Carts, shop: o.Shop, timeout: cmp.Or(o.Timeout, DefaultTimeout), gate: o.Gate}
	if o.TracksUsage {
		s.usage = hold.NewCache(func() iter.Seq2[string, int64] { return s.carts.Prices().SalesLimits() })
	}
	if s.gate == nil {
		s.gate = func() error { return nil }
	}
	return s
}

// Asks reports whether the quote of a cart comes from the shop's quote endpoint.
func (s *Service) Asks(state *rules.State) bool { return s.shop != nil && s.carts.InShopScope(state) }

// Wait returns how long a quote or the opening of a checkout may wait for the shop. Add it to the request's deadline.
func (s *Service) Wait() (d time.Duration) {
	if s.carts.HasLiveCatalog() {
		d += s.timeout
	}
	if s.shop != nil {
		d += s.timeout
	}
	return d
}

// maxReserve is the most time that a request keeps back from the shop, for writing to the cart or the ledger.
const maxReserve = time.Second

// shopContext returns the context for one call to the shop. It ends before ctx does, so that a slow shop is reported as
// such, and not as a write that failed.
func (s *Service) shopContext(ctx context.Context) (context.Context, context.CancelFunc) {
	wait := s.timeout
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		wait = min(wait, left-min(left/2, maxReserve))
	}
	return context.WithTimeout(ctx, wait)
}

// Stats holds counters since the start of a [Service].
type Stats struct {
	Quotes        uint64 // quotes for display and for checkouts
	CacheHits     uint64 // display quotes that reused a response of the shop
	Unavailable   uint64 // quotes for which one of the shop's endpoints did not respond
	RepricedLines uint64
}

// Stats returns the current counters.
func (s *Service) Stats() Stats {
	return Stats{
		Quotes:        s.quotes.Load(),
		CacheHits:     s.cacheHits.Load(),
		Unavailable:   s.unavailable.Load(),
		RepricedLines: s.repricedLines.Load(),
	}
}
