package checkout

import (
	"context"
	"time"

	"cartd/cart/rules"
)

// Upkeep is the part of a [Ledger] that the background work of [Service.Run] uses.
type Upkeep interface {
	// Due returns the pending background work: whether any open checkout has expired by now, and up to limit completed
	// checkouts that are not marked as cleared and have ids greater than after. Every node calls it once per second, so
	// it must be read-only and cheap.
	Due(ctx context.Context, now time.Time, after ID, limit int) (Due, error)

	// MarkCleared records that the entries sold by the given completed checkouts need no longer be removed from their
	// carts, so that Due stops returning those checkouts.
	MarkCleared(ctx context.Context, ids []ID) error

	// Expire marks up to limit open checkouts as expired if their ExpiresAt is not after now. It returns how many it
	// marked.
	Expire(ctx context.Context, now time.Time, limit int) (int, error)

	// Searched returns how far a region's search for abandoned carts has progressed: the latest [Search.Through] passed
	// to Abandon for it, or the zero time.
	Searched(ctx context.Context, region string) (time.Time, error)

	// Abandon records the carts in s as abandoned at s.Now, and returns how many it recorded. It skips erased carts,
	// and carts already recorded at or after their UpdatedAt.
	Abandon(ctx context.Context, s Search) (int, error)

	// Purge deletes idempotency keys older than [KeyWindow] and all other data older than [Retention], up to limit rows
	// of each kind. It reports whether more may remain. A cart's last sale number is kept while the cart has a
	// checkout; otherwise the numbering would restart while an offer is still open.
	Purge(ctx context.Context, now time.Time, limit int) (more bool, err error)
}

// Due describes the pending background work in a ledger.
type Due struct {
	Uncleared []ID // completed checkouts that are not marked as cleared, sorted
	Expiry    bool // at least one open checkout is overdue
	Watches   bool // at least one watch is due
}

// Search is one batch of results from a region's search for abandoned carts.
type Search struct {
	Region  string
	Through time.Time // all carts last written before this time have been examined
	Found   []AbandonedCart
	Now     time.Time
}

// AbandonedCart is a cart that has had no write for [Options.AbandonedAfter].
type AbandonedCart struct {
	Cart      rules.ID
	Customer  string // empty for a guest
	UpdatedAt time.Time
	Body      []byte // the cart as JSON, for the webhook
}
