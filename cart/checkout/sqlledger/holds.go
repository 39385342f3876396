package sqlledger

import (
	"context"
	"fmt"
	"maps"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// A checkout has a row in cartd_ledger_holds for each of its holds while it has a reservation, and forever once it is
// completed. A key's counter changes only together with the insertion or deletion of such a row.
//
// In a flash sale every buyer wants the same counter. A transaction therefore locks counters after all other rows, in the
// order of their hashes.

var errHoldsPaused = fmt.Errorf("%w: %w", hold.ErrPaused, checkout.ErrIncomplete)

var hasHoldTables = dialect.Exists("cartd_ledger_holds")

const (
	isCompleted = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND state = 'completed')"
	markSold    = "UPDATE cartd_ledger_holds SET sold = TRUE WHERE checkout = @id AND " + isUnsold
	// isUnsold keeps the planner from reading all pending holds through their partial index; see unindexedState.
	isUnsold = "NOT coalesce(sold, FALSE)"

	// These conditions are about a row of cartd_ledger_holds.
	ofCompleted  = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_holds.checkout AND state = 'completed') > 0"
	isUnreserved = "NOT sold AND (SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = cartd_ledger_holds.checkout) = 0"
)

// amountDigits is enough for any int64.
const amountDigits = 20

// holdList converts holds to the list parameter of fromWanted. Each value is a hash, a quantity and a limit.
func holdList(holds []hold.Hold) [][]byte {
	all := make([][]byte, len(holds))
	for i, h := range holds {
		all[i] = fmt.Appendf(nil, "%s%0*d%0*d", h.Hash[:], amountDigits, h.Quantity, amountDigits, h.Limit)
	}
	return all
}

// fromWanted yields the list @holds as rows, so that any number of holds takes the same statements.
var fromWanted = fmt.Sprintf(" FROM (SELECT substr(value, 1, %d) AS wanted, %s AS amount, %s AS allowed FROM @holds) AS wanted_holds",
	len(hold.Hash{}),
	dialect.Decimal("value", len(hold.Hash{}), amountDigits),
	dialect.Decimal("value", len(hold.Hash{})+amountDigits, amountDigits))

// These expressions are about a row of fromWanted.
const (
	holdIsNew  = "(SELECT quantity FROM cartd_ledger_holds WHERE checkout = @id AND hold = wanted) IS NULL"
	itsCounter = "coalesce((SELECT taken FROM cartd_ledger_hold_counters WHERE hold = wanted), 0)"
	isShort    = itsCounter + " > allowed - amount"
)

// changeCounters returns a statement that locks counters in order, and adds to them. query yields hashes and amounts.
func changeCounters(query string) string {
	return "INSERT INTO cartd_ledger_hold_counters (hold, taken) " + query +
		" ORDER BY 1 ON CONFLICT (hold) DO UPDATE SET taken = cartd_ledger_hold_counters.taken + excluded.taken"
}

// addHolds adds the statements that take the holds of the checkout id if the SQL condition wanted is true. If checked is
// true as well, they fail the transaction with ErrDuplicate unless the holds fit and no loss is marked. checked may be
// empty for false.
func (t *Transaction) addHolds(id checkout.ID, holds []hold.Hold, args Args, wanted, checked string) {
	if len(holds) == 0 {
		return
	}
	holdArgs := Args{"id": id[:], "holds": holdList(holds)}
	maps.Copy(holdArgs, args)
	t.add(holdArgs, changeCounters("SELECT wanted, amount"+fromWanted+" WHERE "+wanted+" AND "+holdIsNew))
	if checked != "" {
		refused := holdIsNew + " AND (" + itsCounter + " > allowed OR NOT " + hasHoldTables + " OR " + hasMarkedLoss + ")"
		t.add(holdArgs, failWithDuplicate+"WHERE "+wanted+" AND "+checked+" AND EXISTS (SELECT 1"+fromWanted+" WHERE "+refused+")")
	}
	t.add(holdArgs, "INSERT INTO cartd_ledger_holds (checkout, hold, quantity, sold) SELECT @id, wanted, amount, FALSE"+
		fromWanted+" WHERE "+wanted+" ON CONFLICT DO NOTHING")
}

// addHoldRelease adds the statements that release the holds of those of the given checkouts that have neither a reservation
// nor a sale. The transaction must already have locked the checkouts.
func (t *Transaction) addHoldRelease(ids ...checkout.ID) {
	const (
		// This is evaluated once for each checkout. A checkout with many holds has as many reservations.
		keeping = `SELECT value FROM @ids WHERE (SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = value) > 0
			OR (SELECT state FROM cartd_ledger_checkouts WHERE id = value) = 'completed'`
		released = " FROM cartd_ledger_holds WHERE checkout IN @ids AND " + isUnsold + " AND checkout NOT IN (" + keeping + ")"
	)
	t.add(Args{"ids": list(ids)}, changeCounters("SELECT hold, -sum(quantity)"+released+" GROUP BY hold"), "DELETE"+released)
}

// purgeHolds settles up to limit pending holds that have lost their reservation, and reports whether more may remain. Either
// the period for late payments has ended, or a node without access to their tables has ended the attempt or completed the checkout.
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

const markCompletedSold = "UPDATE cartd_ledger_holds SET sold = TRUE WHERE checkout IN @ids AND " + isUnsold + " AND " + ofCompleted

// addExcess adds a statement that reads the usage of the keys whose counters leave too little for the holds, without the
// pending attempts of carts. It skips the other keys, because counting pending attempts takes time. Call result after the
// statement has run.
func (t *Transaction) addExcess(holds []hold.Hold, carts []rules.ID) (result func() (map[hold.Hash]hold.Usage, error)) {
	const (
		pending = "SELECT CAST(sum(quantity) AS BIGINT) FROM cartd_ledger_holds WHERE hold = wanted AND NOT sold"
		own     = pending + " AND checkout IN (SELECT checkout FROM cartd_ledger_reservations WHERE claim IN @carts)"
	)
	read := t.add(Args{"holds": holdList(holds), "carts": list(carts)},
		"SELECT "+hasHoldTables+", wanted, "+itsCounter+", ("+pending+"), ("+own+")"+
			fromWanted+" WHERE "+isShort+" OR NOT "+hasHoldTables)
	return func() (map[hold.Hash]hold.Usage, error) {
		usages := make(map[hold.Hash]hold.Usage, len(read.Rows))
		for _, r := range read.Rows {
			if !asBool(r[0]) {
				return nil, hold.ErrNoTables
			}
			taken, pending, own := as[int64](r[2]), as[int64](r[3]), as[int64](r[4])
			usages[asID(r[1])] = hold.Usage{Sold: taken - pending, Pending: pending - own}
		}
		return usages, nil
	}
}

// addHoldCheck is like addExcess, but its result is a [hold.UnavailableError] unless all holds fit. While checkouts are
// missing, the counters may be too low, so the result is errHoldsPaused.
func (l *Ledger) addHoldCheck(ctx context.Context, t *Transaction, holds []hold.Hold, carts []rules.ID) (result func() error) {
	if len(holds) == 0 {
		return func() error { return nil }
	}
	c := t.addComparison(l.Expected())
	excess := t.addExcess(holds, carts)
	return func() error {
		missing, err := l.lossesForRequest(ctx, c)
		if err != nil {
			return err
		}
		if len(missing) > 0 {
			return errHoldsPaused
		}
		usages, err := excess()
		if err != nil {
			return err
		}
		var shortages []hold.Shortage
		for _, h := range holds {
			usage := usages[h.Hash]
			l.soldOut.note(h, usage)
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

// holdsFit returns an SQL condition that is true only if addHoldCheck would accept the holds, and adds its parameters to args.
// If it is false, the caller must run that check to get the result and its reason.
//
// Once a key is sold out, the condition keeps the remaining buyers from writing, and from queueing for its counter. It decides
// nothing, because addHolds checks again under the counter's lock.
func (l *Ledger) holdsFit(args Args, holds []hold.Hold) string {
	args["holds"] = holdList(holds)
	return "(" + hasHoldTables + " AND NOT EXISTS (SELECT 1" + fromWanted + " WHERE " + isShort + ") AND " + l.Expected().intact(args) + ")"
}

// CheckHolds implements [checkout.Holds].
func (l *Ledger) CheckHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	var t Transaction
	result := l.addHoldCheck(ctx, &t, holds, carts)
	if err := l.db.Run(ctx, t); err != nil {
		return err
	}
	return result()
}

// HoldUsage implements [checkout.Holds].
func (l *Ledger) HoldUsage(ctx context.Context, key hold.Hash) (hold.Usage, error) {
	var t Transaction
	result := t.addExcess([]hold.Hold{{Hash: key}}, nil) // any usage exceeds a limit of 0
	if err := l.runConfirmed(ctx, t); err != nil {
		return hold.Usage{}, err
	}
	usages, err := result()
	return usages[key], err
}
