package sqlledger

import (
	"context"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// OfCarts implements [checkout.Reports].
func (l *Ledger) OfCarts(ctx context.Context, carts []rules.ID, q checkout.Query) (_ []checkout.Row, more bool, _ error) {
	if l.notCreated() {
		return nil, false, nil
	}
	ctx = checkout.WithPriority(ctx, checkout.PriorityReport)
	return l.page(ctx, checkout.Query{After: q.After, Limit: q.Limit}, "cart", list(carts))
}

// GetAll implements [checkout.Reports].
func (l *Ledger) GetAll(ctx context.Context, ids []checkout.ID) ([]checkout.Row, error) {
	if l.notCreated() {
		return nil, nil
	}
	var t Transaction
	found := t.add(Args{"ids": list(ids)}, selectRows+"WHERE id IN @ids")
	if err := l.runConfirmed(checkout.WithPriority(ctx, checkout.PriorityReport), t); err != nil {
		return nil, err
	}
	return asRows(found.Rows), nil
}

// UndeliveredSales implements [checkout.Reports].
func (l *Ledger) UndeliveredSales(ctx context.Context, ids []checkout.ID) ([]checkout.ID, error) {
	if l.notCreated() {
		return nil, nil
	}
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), Args{"ids": list(ids)},
		"SELECT id FROM cartd_ledger_checkouts WHERE id IN @ids AND "+isUndelivered+" ORDER BY created_at + 0, id")
	return asIDs[checkout.ID](rows), err
}
