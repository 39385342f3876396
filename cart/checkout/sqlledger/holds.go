package sqlledger

import (
	"context"
	"fmt"
	"maps"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/rules"
	"cartd/internal/hold"
)

// A checkout has a row in cartd_ledger_holds for each of its holds while it has a reservation, and forever once it is
// completed. A key's counter changes only together with the insertion or deletion of such a row.
//
// In a flash sale every buyer wants the same counter. A transaction therefore locks counters after all other rows, in the
// order of their hashes.

var errHoldsPaused = fmt.Errorf("%w: %w", hold.ErrPaused, checkout.ErrIncomplete)

var hasHoldTables = dialect.Exists("cartd_ledger_holds")

const (
	holdIsNew   = "NOT EXISTS (SELECT 1 FROM cartd_ledger_holds WHERE checkout = @id AND hold = @hold)"
	isCompleted = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND state = 'completed')"
	markSold    = "UPDATE cartd_ledger_holds SET sold = TRUE WHERE checkout = @id AND NOT sold"

	// These conditions are about a row of cartd_ledger_holds.
	ofCompleted  = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_holds.checkout AND state = 'completed') > 0"
	isUnreserved = "NOT sold AND (SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = cartd_ledger_holds.checkout) = 0"
)

// addHolds adds the statements that take the holds of the checkout id if the SQL condition wanted is true. If checked is
// true as well, they fail the transaction with ErrDuplicate unless the holds fit and no loss is marked. checked may be
// empty for false.
func (t *Transaction) addHolds(id checkout.ID, holds []hold.Hold, args Args, wanted, checked string) {
	const exceeded = "(SELECT taken FROM cartd_ledger_hold_counters WHERE hold = @hold) > @limit"
	taking := " WHERE " + wanted + " AND " + holdIsNew
	for _, h := range holds {
		holdArgs := Args{"id": id[:], "hold": h.Hash[:], "quantity": h.Quantity, "limit": h.Limit}
		maps.Insert(holdArgs, maps.All(args))
		t.add(holdArgs, "INSERT INTO cartd_ledger_hold_counters (hold, taken) SELECT @hold, @quantity"+taking+
			" ON CONFLICT (hold) DO UPDATE SET taken = cartd_ledger_hold_counters.taken + @quantity")
		if checked != "" {
			t.add(holdArgs, failWithDuplicate+taking+" AND "+checked+" AND ("+exceeded+" OR NOT "+hasHoldTables+" OR "+hasMarkedLoss+")")
		}
		t.add(holdArgs, "INSERT INTO cartd_ledger_holds (checkout, hold, quantity, sold) SELECT @id, @hold, @quantity, FALSE"+taking)
	}
}

// addHoldRelease adds the statements that release the holds of those of the given checkouts that have neither a reservation
// nor a sale. The transaction must already have locked the checkouts.
func (t *Transaction) addHoldRelease(ids ...checkout.ID) {
	const (
		released = " FROM cartd_ledger_holds WHERE checkout IN @ids AND " + isUnreserved + " AND NOT " + ofCompleted
		affected = "hold IN (SELECT hold" + released + ")"
	)
	t.add(Args{"ids": list(ids)},
		"SELECT hold FROM cartd_ledger_hold_counters WHERE "+affected+" ORDER BY hold FOR UPDATE",
		"UPDATE cartd_ledger_hold_counters SET taken = taken - (SELECT sum(quantity)"+released+
			" AND hold = cartd_ledger_hold_counters.hold) WHERE "+affected,
		"DELETE"+released)
}

// purgeHolds settles up to limit pending holds that have lost their reservation, and reports whether more may remain. Either
// the period for late payments has ended, or a node that does not know holds has ended the attempt or completed the checkout.
func (l *Ledger) purgeHolds(ctx context.Context, limit int) (more bool, err error) {
	stale, err := l.run(ctx, Args{"limit": int64(limit)}, "SELECT checkout FROM cartd_ledger_holds WHERE "+isUnreserved+" LIMIT @limit")
	if len(stale) == 0 {
		return false, err
	}
	ids := asIDs[checkout.ID](stale)
	var t Transaction
	t.add(Args{"ids": list(ids)}, lockCheckouts, markCompletedSold)
	t.addHoldRelease(ids...)
	return len(stale) == limit, l.db.Run(ctx, t)
}

const markCompletedSold = "UPDATE cartd_ledger_holds SET sold = TRUE WHERE checkout IN @ids AND NOT sold AND " + ofCompleted

// addUsage adds a statement that reads the usage of a key, without the pending attempts of carts. Call result after it has
// run. Counting the pending attempts takes time, so unless more than threshold is taken, they are reported as sold.
func (t *Transaction) addUsage(key hold.Hash, threshold int64, carts []rules.ID) (result func() (hold.Usage, error)) {
	const (
		pending = "SELECT CAST(sum(quantity) AS BIGINT) FROM cartd_ledger_holds WHERE hold = @hold AND NOT sold"
		own     = pending + " AND checkout IN (SELECT checkout FROM cartd_ledger_reservations WHERE claim IN @carts)"
	)
	read := t.add(Args{"hold": key[:], "threshold": threshold, "carts": list(carts)},
		"SELECT "+hasHoldTables+", taken, CASE WHEN taken > @threshold THEN ("+pending+") END, CASE WHEN taken > @threshold THEN ("+own+") END"+
			" FROM (SELECT (SELECT taken FROM cartd_ledger_hold_counters WHERE hold = @hold) AS taken) AS counter")
	return func() (hold.Usage, error) {
		r := read.Rows[0]
		if !asBool(r[0]) {
			return hold.Usage{}, hold.ErrNoTables
		}
		taken, pending, own := as[int64](r[1]), as[int64](r[2]), as[int64](r[3])
		return hold.Usage{Sold: taken - pending, Pending: pending - own}, nil
	}
}

// addHoldCheck is like addUsage, but its result is a [hold.UnavailableError] unless all holds fit. While checkouts are
// missing, the counters may be too low, so the result is errHoldsPaused.
func (l *Ledger) addHoldCheck(ctx context.Context, t *Transaction, holds []hold.Hold, carts []rules.ID) (result func() error) {
	if len(holds) == 0 {
		return func() error { return nil }
	}
	c := t.addComparison(l.Expected())
	usages := make([]func() (hold.Usage, error), len(holds))
	for i, h := range holds {
		usages[i] = t.addUsage(h.Hash, h.Limit-h.Quantity, carts)
	}
	return func() error {
		missing, err := l.lossesForRequest(ctx, c)
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			return errHoldsPaused
		}
		var shortages []hold.Shortage
		for i, h := range holds {
			usage, err := usages[i]()
			if err != nil {
				return err
			}
			if !hold.Fits(h, usage) {
				shortages = append(shortages, hold.Shortage{Hold: h, Usage: usage})
			}
		}
		if len(shortages) > 0 {
			return &hold.UnavailableError{Shortages: shortages}
		}
		return nil
	}
}

// refusesAttempt reports whether a read shows that an attempt to pay for s could start, but for its holds. Once a key is
// sold out, this keeps the remaining buyers from queueing for its counter.
func (l *Ledger) refusesAttempt(ctx context.Context, s checkout.Sale) (bool, error) {
	if len(s.Holds) == 0 {
		return false, nil
	}
	var t Transaction
	startable := t.add(Args{"id": s.ID[:], "now": millis(s.Now)}, "SELECT 1 "+ifStartable)
	checkHolds := l.addHoldCheck(ctx, &t, s.Holds, nil)
	if err := l.db.Run(ctx, t); err != nil {
		return false, err
	}
	return startable.yielded() && checkHolds() != nil, nil
}

// CheckHolds implements [hold.Ledger]. It is not part of the stable API.
func (l *Ledger) CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	var t Transaction
	result := l.addHoldCheck(ctx, &t, holds, carts)
	if err := l.db.Run(ctx, t); err != nil {
		return err
	}
	return result()
}

// HoldUsage implements [hold.Ledger]. It is not part of the stable API.
func (l *Ledger) HoldUsage(ctx context.Context, key hold.Hash) (hold.Usage, error) {
	var t Transaction
	result := t.addUsage(key, 0, nil)
	if err := l.runConfirmed(ctx, t); err != nil {
		return hold.Usage{}, err
	}
	return result()
}
