package demo

import (
	"context"
	"errors"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

var errCutOff = errors.New("the region is cut off from the ledger")

// ledger is one region's view of the shared ledger. Its calls fail while the region is cut off. Housekeeping calls
// still pass through, because they decide nothing and are invisible to users.
type ledger struct {
	checkout.Ledger
	cutOff func() bool
	sold   func(rules.ID)
}

func (c *Cluster) ledgerOf(region string) checkout.Ledger {
	return &ledger{Ledger: c.ledger, cutOff: func() bool { return c.cuts.has(region) }, sold: c.history.Sold}
}

// ifReachable runs call unless the region is cut off.
func ifReachable[T any](l *ledger, call func() (T, error)) (none T, err error) {
	if l.cutOff() {
		return none, errCutOff
	}
	return call()
}

func (l *ledger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	return ifReachable(l, func() (checkout.Findings, error) { return l.Ledger.Survey(ctx, q) })
}

func (l *ledger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	return ifReachable(l, func() (checkout.Inserted, error) { return l.Ledger.Insert(ctx, o) })
}

func (l *ledger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	return ifReachable(l, func() (checkout.Row, error) { return l.Ledger.Get(ctx, id) })
}

func (l *ledger) Cancel(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return ifReachable(l, func() (checkout.Head, error) { return l.Ledger.Cancel(ctx, id, now) })
}

func (l *ledger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, error) {
	return ifReachable(l, func() ([]checkout.Row, error) { return l.Ledger.List(ctx, q) })
}

func (l *ledger) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	return ifReachable(l, func() (checkout.Due, error) { return l.Ledger.Due(ctx, now, after, limit) })
}

func (l *ledger) Sell(ctx context.Context, s checkout.Sale) (h checkout.Head, soldBy checkout.ID, err error) {
	if l.cutOff() {
		return h, soldBy, errCutOff
	}
	for _, turn := range s.Turns { // record the sale before the commit, after which any node may clear the cart
		l.sold(turn.Cart)
	}
	return l.Ledger.Sell(ctx, s)
}

func (l *ledger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.Ledger.Erase(ctx, customer, carts, now)
}
