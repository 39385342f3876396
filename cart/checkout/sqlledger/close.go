package sqlledger

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/checkout"
)

const (
	lockCheckout = "SELECT id FROM cartd_ledger_checkouts WHERE id = @id FOR UPDATE"
	decided      = "state IN ('completed', 'cancelled')"
	undecided    = "id = @id AND state IN ('open', 'expired')"
	ifUndecided  = "WHERE EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE " + undecided + ")"

	insertTurn      = "INSERT INTO cartd_ledger_turns (cart, turn, checkout, sold_at) "
	insertUncleared = "INSERT INTO cartd_ledger_uncleared (id, sold_at) SELECT @id, @now "
)

// Sell completes a checkout, unless another sale has claimed one of its entries or sale numbers. In that case it
// returns the id of that sale.
func (l *Ledger) Sell(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	for ctx.Err() == nil {
		row, err := l.sell(ctx, s)
		if !errors.Is(err, ErrDuplicate) {
			return row.Head, checkout.ID{}, err
		}
		var t Transaction
		taken := t.addTaken(s)
		if row, err = l.runAndGet(ctx, t, s.ID); err != nil || row.State == checkout.Completed || row.State == checkout.Cancelled {
			return row.Head, checkout.ID{}, err
		}
		rival, turns := taken().rival(s, row.CreatedAt)
		if rival != (checkout.ID{}) {
			return row.Head, rival, nil
		}
		if slices.Equal(turns, s.Turns) { // the competing sale was purged meanwhile, so a retry will succeed
			return row.Head, checkout.ID{}, ErrDuplicate
		}
		s.Turns = turns
	}
	return checkout.Head{}, checkout.ID{}, ctx.Err()
}

// sell runs the transaction of a sale. It returns ErrDuplicate if an entry or a sale number is already claimed.
func (l *Ledger) sell(ctx context.Context, s checkout.Sale) (checkout.Row, error) {
	args := Args{"id": s.ID[:], "order": s.OrderID, "now": millis(s.Now)}
	var t Transaction
	t.add(args, lockCheckout)
	for _, turn := range s.Turns {
		t.add(turnArgs(s, turn), insertTurn+"SELECT @cart, @turn, @id, @now "+ifUndecided)
	}
	t.addEntries(s, ifUndecided, "")
	t.add(args, insertUncleared+ifUndecided+" ON CONFLICT DO NOTHING")
	l.addEvent(&t, args, Completed, undecided)
	t.add(args, `UPDATE cartd_ledger_checkouts SET state = 'completed', digest = NULL, order_id = nullif(@order, ''), completed_at = @now,
		decided_at = CURRENT_TIMESTAMP WHERE `+undecided)
	return l.decide(ctx, t, s.ID, s.Now)
}

// decide runs a transaction that completes or cancels a checkout.
func (l *Ledger) decide(ctx context.Context, t Transaction, id checkout.ID, now time.Time) (checkout.Row, error) {
	row, err := l.runAndGet(ctx, t, id)
	if err == nil {
		l.noteChange(now)
	}
	return row, err
}

func turnArgs(s checkout.Sale, turn checkout.Turn) Args {
	return Args{"id": s.ID[:], "now": millis(s.Now), "cart": turn.Cart[:], "turn": turn.Number}
}

// addEntries adds the statement that claims the entries of a sale.
func (t *Transaction) addEntries(s checkout.Sale, where, onConflict string) {
	t.add(Args{"id": s.ID[:], "now": millis(s.Now), "entries": list(s.Keys)},
		"INSERT INTO cartd_ledger_sold (entry, checkout, sold_at) SELECT value, @id, @now FROM @entries "+where+" ORDER BY value"+onConflict)
}

// Cancel cancels a checkout that is open or expired.
func (l *Ledger) Cancel(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	args := Args{"id": id[:], "now": millis(now)}
	var t Transaction
	t.add(args, lockCheckout)
	l.addChange(&t, args, checkout.Cancelled, undecided)
	row, err := l.decide(ctx, t, id, now)
	return row.Head, err
}

// addChange adds the statements that cancel or expire the checkouts that match the SQL condition which. The transaction
// must already have locked them.
func (l *Ledger) addChange(t *Transaction, args Args, to checkout.State, which string) {
	l.addEvent(t, args, EventType("checkout."+to), which)
	set := "state = '" + string(to) + "', digest = NULL"
	if to == checkout.Cancelled {
		set += ", decided_at = CURRENT_TIMESTAMP"
	}
	t.add(args, "UPDATE cartd_ledger_checkouts SET "+set+" WHERE "+which)
}
