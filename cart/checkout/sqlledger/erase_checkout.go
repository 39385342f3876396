package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// The erasure of a single checkout is recorded as that of a cart with the checkout's id. Backups, joins, failovers and
// purges then treat both alike, and older releases see a cart without checkouts.

// replaceGoods also assigns personal, whose trigger has SQLite scrub the file.
const replaceGoods = "UPDATE cartd_ledger_offers SET goods = @goods, personal = personal WHERE id = @id AND goods <> @goods"

// EraseCheckouts implements [checkout.SelectiveEraser].
func (l *Ledger) EraseCheckouts(ctx context.Context, ids []checkout.ID, now time.Time) error {
	asCarts := make([]rules.ID, len(ids))
	for i, id := range ids {
		asCarts[i] = rules.ID(id)
	}
	return l.erase(ctx, asCarts, now, keepUnsold)
}

// EraseOptions implements [checkout.SelectiveEraser].
func (l *Ledger) EraseOptions(ctx context.Context, row checkout.Row) error {
	var t Transaction
	t.add(Args{"id": row.ID[:], "goods": row.Goods}, replaceGoods)
	return l.runConfirmed(ctx, t)
}

// EraseAbandoned implements [checkout.SelectiveEraser].
func (l *Ledger) EraseAbandoned(ctx context.Context, cart rules.ID) (bool, error) {
	if l.notCreated() {
		return false, nil
	}
	rows, err := l.run(ctx, Args{"cart": cart[:]},
		"DELETE FROM cartd_ledger_outbox WHERE cart = @cart AND body IS NOT NULL AND customer IS NULL RETURNING cart")
	return len(rows) > 0, err
}

// AnyErased implements [checkout.SelectiveEraser].
func (l *Ledger) AnyErased(ctx context.Context, carts []rules.ID) (bool, error) {
	if l.notCreated() {
		return false, nil
	}
	rows, err := l.run(ctx, Args{"carts": list(carts)}, erasedAmong)
	return len(rows) > 0, err
}
