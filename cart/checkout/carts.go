package checkout

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Carts is the subset of [cart.Service] that a [Service] uses. The methods are documented there.
type Carts interface {
	quote.Carts
	CartContents
	CartErasures
	CartReviews

	Moment() rules.Moment
	Scheduler() cart.Scheduler
}

var _ Carts = (*cart.Service)(nil)

// CartContents is the part of [Carts] that finds carts, and removes what was sold from them.
type CartContents interface {
	Inspect(ctx context.Context, id rules.ID, a cart.Access, c *rules.Context) (*rules.State, error)
	List(ctx context.Context, q cart.Search) (cart.Page, error)
	CartsOf(ctx context.Context, customer string) ([]store.Listed, error)
	LoadCarts(ctx context.Context, ids []rules.ID, visit func(store.Listed) error) error
	CustomerCart(ctx context.Context, customer, currency string) (rules.ID, error)
	ClearSale(ctx context.Context, id rules.ID, sold rules.Claim) (done bool, err error)
}

// CartErasures is the part of [Carts] that erases carts and customers.
type CartErasures interface {
	Erase(ctx context.Context, q *cart.Request) (store.Reached, error)
	Erased(ctx context.Context, id rules.ID) (bool, error)
	EraseGuest(ctx context.Context, id rules.ID, want store.Durability) error
	ClearPersonal(ctx context.Context, c store.Listed, want store.Durability) (store.Reached, error)

	EraseCustomerWith(
		ctx context.Context, customer string, want store.Durability, erased func(context.Context, []rules.ID) (bool, error),
	) (store.Reached, error)
	Tombstones(ctx context.Context, customer string) ([]rules.ID, error)
	ErasureMarker(customer, currency string, id rules.ID) (rules.ID, bool)
}

// CartReviews is the part of [Carts] that tells background jobs of erased and purged carts.
type CartReviews interface {
	QueuedErasures(ctx context.Context, after int64, limit int) ([]store.QueueEntry, error)
	DequeueErasures(ctx context.Context, entries []store.QueueEntry) error
	PurgedAsOf() (time.Time, bool)
}
