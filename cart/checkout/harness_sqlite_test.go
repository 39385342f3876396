package checkout_test

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

// onSQLite restarts both regions with a real ledger.
func (w *world) onSQLite() *world {
	l := must(sqlite.Open(w.t.Context(), w.t.TempDir(), sqlledger.Options{}))
	w.t.Cleanup(func() { must(0, l.Close()) })
	for _, r := range []*region{w.eu, w.us} {
		r.restart(func() {
			r.wrapLedger = func(fake checkout.Ledger) checkout.Ledger { return routedLedger{l, fake.(ledger)} }
		})
	}
	return w
}

// routedLedger sends the calls that erasures make through the world's route. It records the erased carts in the fake ledger.
type routedLedger struct {
	*sqlledger.Ledger
	fake ledger
}

func (l routedLedger) call(ctx context.Context, method string, erased []rules.ID, f func(context.Context) error) error {
	_, err := transact(ctx, l.fake, method, func() (int, error) {
		l.fake.erased = append(l.fake.erased, erased...)
		return 0, f(context.WithoutCancel(ctx))
	})
	return err
}

func (l routedLedger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	return l.call(ctx, "Erase", carts, func(ctx context.Context) error { return l.Ledger.Erase(ctx, customer, carts, now) })
}

func (l routedLedger) EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error {
	return l.call(ctx, "Erase", carts, func(ctx context.Context) error { return l.Ledger.EraseGuests(ctx, carts, now) })
}

func (l routedLedger) EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) (deferred []rules.ID, err error) {
	err = l.call(ctx, "Erase", carts, func(ctx context.Context) (err error) {
		deferred, err = l.Ledger.EraseDeleted(ctx, carts, now)
		return err
	})
	return deferred, err
}

func (l routedLedger) Attribute(ctx context.Context, customer string, guests []rules.ID) error {
	return l.call(ctx, "Attribute", nil, func(ctx context.Context) error { return l.Ledger.Attribute(ctx, customer, guests) })
}

func (l routedLedger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
	var more bool
	rows, err := transact(ctx, l.fake, "List", func() (rows []checkout.Row, err error) {
		rows, more, err = l.Ledger.List(context.WithoutCancel(ctx), q)
		return rows, err
	})
	return rows, err == nil && more, err
}
