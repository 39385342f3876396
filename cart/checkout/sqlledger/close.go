package sqlledger

import (
	"context"
	"errors"
	"time"

	"cartd/cart/checkout"
)

const (
	lockCheckout = "SELECT id FROM cartd_ledger_checkouts WHERE id = @id FOR UPDATE"
	decided      = "state IN ('completed', 'cancelled')"
	undecided    = "id = @id AND state IN ('open', 'expired')"
	ifUndecided  = "WHERE EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE " + undecided + ")"

	insertUncleared = "INSERT INTO cartd_ledger_uncleared (id, sold_at) SELECT @id, @now "
)

// Sell completes a checkout, unless another one has sold any of it.
func (l *Ledger) Sell(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	args := Args{"id": s.ID[:], "order": s.OrderID, "now": millis(s.Now)}
	var t Transaction
	t.add(args, lockCheckout)
	t.addClaims(s, ifUndecided, "")
	t.add(args, insertUncleared+ifUndecided+" ON CONFLICT DO NOTHING")
	l.addEvent(&t, args, Completed, undecided)
	t.add(args, `UPDATE cartd_ledger_checkouts SET state = 'completed', digest = NULL, order_id = nullif(@order, ''), completed_at = @now,
		decided_at = CURRENT_TIMESTAMP WHERE `+undecided)
	row, err := l.runAndGet(ctx, t, s.ID)
	if errors.Is(err, ErrDuplicate) {
		return l.soldBy(ctx, s)
	}
	return row.Head, checkout.ID{}, err
}

// soldBy finds out which checkout came before a sale that was refused.
func (l *Ledger) soldBy(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	rivals := rivalsOf(s)
	row, err := l.runAndGet(ctx, rivals, s.ID)
	if err != nil || row.State == checkout.Completed || row.State == checkout.Cancelled {
		return row.Head, checkout.ID{}, err
	}
	first, found := rivals.firstID()
	if !found {
		err = ErrDuplicate // and was purged since: the next try will do
	}
	return row.Head, first, err
}

// addClaims takes the turns and the entries of a sale.
func (t *Transaction) addClaims(s checkout.Sale, where, onConflict string) {
	for _, turn := range s.Turns {
		t.add(Args{"id": s.ID[:], "now": millis(s.Now), "cart": turn.Cart[:], "turn": turn.Number},
			"INSERT INTO cartd_ledger_turns (cart, turn, checkout, sold_at) SELECT @cart, @turn, @id, @now "+where+onConflict)
	}
	t.add(Args{"id": s.ID[:], "now": millis(s.Now), "entries": list(s.Keys)},
		"INSERT INTO cartd_ledger_sold (entry, checkout, sold_at) SELECT value, @id, @now FROM @entries "+where+" ORDER BY value"+onConflict)
}

// rivalsOf returns statements that look for other checkouts with an entry or a turn of a sale.
func rivalsOf(s checkout.Sale) (t Transaction) {
	t.add(Args{"id": s.ID[:], "entries": list(s.Keys)}, "SELECT DISTINCT checkout FROM cartd_ledger_sold WHERE entry IN @entries AND checkout <> @id")
	for _, turn := range s.Turns {
		t.add(Args{"id": s.ID[:], "cart": turn.Cart[:], "turn": turn.Number},
			"SELECT checkout FROM cartd_ledger_turns WHERE cart = @cart AND turn = @turn AND checkout <> @id")
	}
	return t
}

// firstID returns the first checkout that any of the statements found.
func (t Transaction) firstID() (id checkout.ID, found bool) {
	for _, s := range t {
		if len(s.Rows) > 0 {
			return asID(s.Rows[0][0]), true
		}
	}
	return id, false
}

// Cancel cancels a checkout that is open or expired.
func (l *Ledger) Cancel(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	args := Args{"id": id[:], "now": millis(now)}
	var t Transaction
	t.add(args, lockCheckout)
	l.addChange(&t, args, checkout.Cancelled, undecided)
	row, err := l.runAndGet(ctx, t, id)
	return row.Head, err
}

// addChange cancels checkouts that are locked, or lets them expire. The statement that it returns has a row for each.
func (l *Ledger) addChange(t *Transaction, args Args, to checkout.State, which string) *Statement {
	l.addEvent(t, args, EventType("checkout."+to), which)
	set := "state = '" + string(to) + "', digest = NULL"
	if to == checkout.Cancelled {
		set += ", decided_at = CURRENT_TIMESTAMP"
	}
	return t.add(args, "UPDATE cartd_ledger_checkouts SET "+set+" WHERE "+which+" RETURNING id")
}
