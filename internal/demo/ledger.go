package demo

import (
	"context"
	"errors"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

var errCutOff = errors.New("the region is cut off from the ledger")

// ledger is one region's view of the shared ledger. Its calls fail while the region is cut off. Housekeeping calls
// still pass through, because they decide nothing and are invisible to users.
type ledger struct {
	fullLedger
	cutOff func() bool
	sold   func(rules.ID)
}

// fullLedger includes the optional interfaces, which embedding checkout.Ledger alone would hide.
type fullLedger interface {
	checkout.Ledger
	checkout.Inspector
	checkout.GuestEraser
	checkout.SelectiveEraser
	checkout.PaymentLedger
	hold.Ledger
	privacy.Ledger
	EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error)
	OfCarts(ctx context.Context, carts []rules.ID) ([]checkout.Row, error)
	UndeliveredSales(ctx context.Context, ids []checkout.ID) ([]checkout.ID, error)
}

func (c *Cluster) ledgerOf(region string) checkout.Ledger {
	return &ledger{fullLedger: c.ledger, cutOff: func() bool { return c.cuts.has(region) }, sold: c.history.Sold}
}

// ifReachable runs call unless the region is cut off.
func ifReachable[T any](l *ledger, call func() (T, error)) (none T, err error) {
	if l.cutOff() {
		return none, errCutOff
	}
	return call()
}

func (l *ledger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	return ifReachable(l, func() (checkout.Findings, error) { return l.fullLedger.Survey(ctx, q) })
}

func (l *ledger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	return ifReachable(l, func() (checkout.Inserted, error) { return l.fullLedger.Insert(ctx, o) })
}

func (l *ledger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	return ifReachable(l, func() (checkout.Row, error) { return l.fullLedger.Get(ctx, id) })
}

func (l *ledger) Cancel(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return ifReachable(l, func() (checkout.Head, error) { return l.fullLedger.Cancel(ctx, id, now) })
}

func (l *ledger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, error) {
	return ifReachable(l, func() ([]checkout.Row, error) { return l.fullLedger.List(ctx, q) })
}

func (l *ledger) OfCarts(ctx context.Context, carts []rules.ID) ([]checkout.Row, error) {
	return ifReachable(l, func() ([]checkout.Row, error) { return l.fullLedger.OfCarts(ctx, carts) })
}

func (l *ledger) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	return ifReachable(l, func() (checkout.Due, error) { return l.fullLedger.Due(ctx, now, after, limit) })
}

func (l *ledger) StartPayment(ctx context.Context, s checkout.Sale) (checkout.Reserved, error) {
	return ifReachable(l, func() (checkout.Reserved, error) { return l.fullLedger.StartPayment(ctx, s) })
}

func (l *ledger) SetPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Head, error) {
	return ifReachable(l, func() (checkout.Head, error) { return l.fullLedger.SetPaymentReference(ctx, id, attempt, reference) })
}

func (l *ledger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	return ifReachable(l, func() (checkout.Head, error) { return l.fullLedger.FailPayment(ctx, id, attempt) })
}

func (l *ledger) CancelUnlessPending(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return ifReachable(l, func() (checkout.Head, error) { return l.fullLedger.CancelUnlessPending(ctx, id, now) })
}

func (l *ledger) CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.fullLedger.CheckHolds(ctx, holds, carts)
}

func (l *ledger) HoldUsage(ctx context.Context, key hold.Hash) (hold.Usage, error) {
	return ifReachable(l, func() (hold.Usage, error) { return l.fullLedger.HoldUsage(ctx, key) })
}

func (l *ledger) HoldUsages(ctx context.Context, keys []hold.Hash) (map[hold.Hash]hold.Usage, error) {
	return ifReachable(l, func() (map[hold.Hash]hold.Usage, error) { return l.fullLedger.HoldUsages(ctx, keys) })
}

func (l *ledger) Sell(ctx context.Context, s checkout.Sale) (h checkout.Head, soldBy checkout.ID, err error) {
	if l.cutOff() {
		return h, soldBy, errCutOff
	}
	for _, turn := range s.Turns { // record the sale before the commit, after which any node may clear the cart
		l.sold(turn.Cart)
	}
	return l.fullLedger.Sell(ctx, s)
}

func (l *ledger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.fullLedger.Erase(ctx, customer, carts, now)
}

func (l *ledger) EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error) {
	return ifReachable(l, func() ([]rules.ID, error) { return l.fullLedger.EraseDeleted(ctx, carts, now) })
}

func (l *ledger) EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.fullLedger.EraseGuests(ctx, carts, now)
}
