package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/internal/engine/watch"
)

// RecordRefund durably records that the payment of an attempt has bought nothing. It reports false if the attempt has completed
// its checkout after all. The first call restarts the watch, so that a check with an older reply cannot end it.
//
// The refund is withheld if the ledger may have lost the attempt's sale: it is missing data, was restored or had a loss
// accepted since the attempt started, or lacks the attempt for another reason than an erasure. It is also withheld if a back end
// completed the checkout without naming an attempt, because it may have seen this payment. Finally, it is withheld if it first
// becomes due more than [checkout.LatePayment] after the expiry, because an old copy of a ledger has no other sign of its age.
func (l *Ledger) RecordRefund(ctx context.Context, id checkout.ID, attempt int, now time.Time) (_ watch.Refund, owed bool, _ error) {
	const (
		predatesLoss = "EXISTS (SELECT 1 FROM cartd_ledger_searches WHERE through >= cartd_ledger_watches.started_at AND " +
			"(region IN ('" + markAccepted + "', '" + markJoining + "') OR region LIKE '" + markRestored + "%'))"
		soldByHand = "(" + isCompleted + " AND EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND paid_by = 0 AND failed = started))"
		isUnknown  = "(" + isOrphan + " OR NOT EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND started >= @attempt))"
		expiry     = "coalesce((SELECT expires_at FROM cartd_ledger_checkouts WHERE id = @id), expires_at)"
		// A refund that release 0.6.0 has begun must stay owed; see isBeingRefunded.
		isLate = "(coalesce(refund_since, @now) - " + expiry + " > @late AND NOT (" + owesRefund + "))"
		record = "refund_since = coalesce(refund_since, @now), due_at = CASE WHEN refund_since IS NULL THEN @due ELSE due_at END, " +
			"quiet_since = CASE WHEN refund_since IS NULL THEN @now ELSE quiet_since END"
	)
	expected, pending := l.expected.get()
	if pending {
		return watch.Refund{}, false, checkout.ErrIncomplete
	}
	args := watchArgs(id, attempt, now)
	args["late"] = checkout.LatePayment.Milliseconds()
	withheld := "(NOT (" + expected.intact(args) + ") OR " + predatesLoss + " OR " + soldByHand + " OR " + isLate +
		" OR (" + isUnknown + " AND NOT erased))"
	var t Transaction
	recorded := t.add(args, lockCheckout,
		updateWatch+record+", withheld = "+withheld+thisWatch+" AND NOT "+hasSold+" RETURNING "+refundColumns)
	if err := l.db.Run(ctx, t); err != nil || !recorded.yielded() {
		return watch.Refund{}, false, err
	}
	return asRefund(recorded.Rows[0]), true, nil
}

const refundColumns = "checkout, attempt, reference, refund_since, withheld, " + isRefunding

func asRefund(r []any) watch.Refund {
	return watch.Refund{
		Checkout: asID(r[0]), Attempt: int(as[int64](r[1])), Reference: as[string](r[2]), Since: asTime(r[3]), Withheld: asBool(r[4]),
		Processing: asBool(r[5]),
	}
}

// OpenRefunds returns the oldest refunds that are owed or withheld, up to limit.
func (l *Ledger) OpenRefunds(ctx context.Context, limit int) (refunds []watch.Refund, _ error) {
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), Args{"limit": int64(limit)}, "SELECT "+refundColumns+
		" FROM cartd_ledger_watches WHERE due_at IS NOT NULL AND refund_since IS NOT NULL ORDER BY refund_since LIMIT @limit")
	for _, r := range rows {
		refunds = append(refunds, asRefund(r))
	}
	return refunds, err
}

// countWatches is a subquery that yields a [watch.Stats].
const countWatches = `(SELECT count(*), count(CASE WHEN NOT withheld THEN refund_since END), min(CASE WHEN NOT withheld THEN refund_since END),
	count(CASE WHEN withheld THEN 1 END), count(CASE WHEN ` + owesRefund + ` AND ` + isRefunding + ` THEN 1 END),
	min(CASE WHEN ` + owesRefund + ` AND NOT ` + isRefunding + ` THEN refund_since END)
	FROM cartd_ledger_watches WHERE due_at IS NOT NULL) AS watches`

func asWatchStats(r []any) watch.Stats {
	return watch.Stats{
		Live: as[int64](r[0]), Refunds: as[int64](r[1]), OldestRefund: asTime(r[2]), Withheld: as[int64](r[3]),
		ProcessingRefunds: as[int64](r[4]), OldestUnaccepted: asTime(r[5]),
	}
}

// isBeingRefunded is true if the nodes are refunding the payment that would buy the checkout @id. Only release 0.6.0
// refunds a payment that could still buy, because of its age.
const isBeingRefunded = "(" + isUndecided + " AND EXISTS (" + selectOwedRefund + "))"

// selectOwedRefund yields a row if the nodes owe a refund for @attempt or, if that is 0, for the attempt that a sale would name.
const selectOwedRefund = "SELECT 1 FROM " + watchesTable + " WHERE checkout = @id AND " + owesRefund +
	" AND attempt = (SELECT " + payingAttempt + " FROM cartd_ledger_payments WHERE checkout = @id)"
