package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
)

// RecordRefund durably records that the payment of an attempt has bought nothing. It reports false if the attempt has completed
// its checkout after all. The first call restarts the watch, so that a check with an older reply cannot end it.
//
// The refund is withheld if the ledger may have lost the attempt's sale: it is missing data, was restored or had a loss
// accepted since the attempt started, or lacks the attempt for another reason than an erasure. It is also withheld if a back end
// completed the checkout without naming an attempt, because it may have seen this payment. Finally, it is withheld if it first
// becomes due more than [checkout.LatePayment] after the expiry, because an old copy of a ledger has no other sign of its age.
// That last rule does not apply to a second charge; see isSecondCharge.
func (l *Ledger) RecordRefund(ctx context.Context, id checkout.ID, attempt int, now time.Time) (_ checkout.Refund, owed bool, _ error) {
	const (
		predatesLoss = "EXISTS (SELECT 1 FROM cartd_ledger_searches WHERE through >= cartd_ledger_watches.started_at AND " +
			"(region IN ('" + markAccepted + "', '" + markJoining + "') OR region LIKE '" + markRestored + "%'))"
		soldByHand = "(" + isCompleted + " AND EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND paid_by = 0 AND failed = started))"
		isUnknown  = "(" + isOrphan + " OR NOT EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND started >= @attempt))"
		// A late refund that has begun must stay owed. It is a second charge, or release 0.6.0 began it; see isBeingRefunded.
		isLate = "(coalesce(refund_since, @now) - " + itsExpiry + " > @late AND NOT (" + owesRefund + ") AND NOT " + isSecondCharge + ")"
		record = "refund_since = coalesce(refund_since, @now), due_at = CASE WHEN refund_since IS NULL THEN @due ELSE due_at END, " +
			"quiet_since = CASE WHEN refund_since IS NULL THEN @now ELSE quiet_since END"
	)
	expected, pending := l.expected.get()
	if pending {
		return checkout.Refund{}, false, checkout.ErrIncomplete
	}
	entries, err := l.entriesOf(ctx, id)
	if err != nil {
		return checkout.Refund{}, false, err
	}

	args := watchArgs(id, attempt, now)
	args["entries"] = list(entries)
	args["late"] = checkout.LatePayment.Milliseconds()
	args["reviewed"] = (checkout.LatePayment + checkout.RefundReviewPeriod).Milliseconds()
	withheld := "(NOT (" + expected.intact(args) + ") OR " + predatesLoss + " OR " + soldByHand + " OR " + isLate +
		" OR (" + isUnknown + " AND NOT erased))"

	var t Transaction
	recorded := t.add(args, lockCheckout,
		updateWatch+record+", withheld = "+withheld+thisWatch+" AND NOT "+hasSold+" RETURNING "+refundColumns)
	if err := l.db.Run(ctx, t); err != nil || !recorded.yielded() {
		return checkout.Refund{}, false, err
	}
	return asRefund(recorded.Rows[0]), true, nil
}

// These expressions are about a watch of the checkout @id, whose entries are @entries.
const (
	itsExpiry = "coalesce((SELECT expires_at FROM cartd_ledger_checkouts WHERE id = @id), cartd_ledger_watches.expires_at)"

	// isPaidInTime is true if a payment attempt bought any of the entries within the period for late payments. A later sale proves
	// nothing, because an old copy of the ledger may have made it. Nor does a sale without an attempt, which staff may have made
	// for the watched payment.
	isPaidInTime = "((SELECT count(*) FROM cartd_ledger_sold WHERE entry IN @entries AND sold_at - " + itsExpiry + ` <= @late AND
		(SELECT paid_by FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_sold.checkout) > 0) > 0)`

	// isUnreported is true if staff cannot have been asked to decide on a late refund. They may have shipped goods instead of
	// refunding. A watch forgets a withheld refund after its review, so from @reviewed on the ledger cannot know.
	isUnreported = "(refund_since IS NULL AND @now - " + itsExpiry + " <= @reviewed)"

	// isSecondCharge is true if a payment that has not completed its checkout is safe to refund despite its age.
	isSecondCharge = "(" + isUnreported + " AND " + isPaidInTime + ")"
)

// entriesOf returns the cart entries that a checkout offers, or none if the checkout is gone or cannot be decoded.
func (l *Ledger) entriesOf(ctx context.Context, id checkout.ID) ([]checkout.Key, error) {
	rows, err := l.run(ctx, Args{"id": id[:]}, selectRow)
	if len(rows) == 0 {
		return nil, err
	}
	sale, _ := asRow(rows[0]).Sale() // without entries, a late refund is withheld
	return sale.Keys, nil
}

const refundColumns = "checkout, attempt, reference, refund_since, withheld, " + isRefunding

func asRefund(r []any) checkout.Refund {
	return checkout.Refund{
		Checkout: asID(r[0]), Attempt: int(as[int64](r[1])), Reference: as[string](r[2]), Since: asTime(r[3]), Withheld: asBool(r[4]),
		Processing: asBool(r[5]),
	}
}

// OpenRefunds returns the oldest refunds that are owed or withheld, up to limit.
func (l *Ledger) OpenRefunds(ctx context.Context, limit int) (refunds []checkout.Refund, _ error) {
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), Args{"limit": int64(limit)}, "SELECT "+refundColumns+
		" FROM cartd_ledger_watches WHERE due_at IS NOT NULL AND refund_since IS NOT NULL ORDER BY refund_since LIMIT @limit")
	for _, r := range rows {
		refunds = append(refunds, asRefund(r))
	}
	return refunds, err
}

// countWatches is a subquery that yields a [checkout.WatchStats].
const countWatches = `(SELECT count(*), count(CASE WHEN NOT withheld THEN refund_since END), min(CASE WHEN NOT withheld THEN refund_since END),
	count(CASE WHEN withheld THEN 1 END), count(CASE WHEN ` + owesRefund + ` AND ` + isRefunding + ` THEN 1 END),
	min(CASE WHEN ` + owesRefund + ` AND NOT ` + isRefunding + ` THEN refund_since END)
	FROM cartd_ledger_watches WHERE due_at IS NOT NULL) AS watches`

func asWatchStats(r []any) checkout.WatchStats {
	return checkout.WatchStats{
		Live: as[int64](r[0]), Refunds: as[int64](r[1]), OldestRefund: asTime(r[2]), Withheld: as[int64](r[3]),
		ProcessingRefunds: as[int64](r[4]), OldestUnaccepted: asTime(r[5]),
	}
}

// isBeingRefunded is true if the nodes are refunding the payment that would buy the checkout @id. Such a refund is in the
// ledger only if release 0.6.0 began it, because of the payment's age.
const isBeingRefunded = "(" + isUndecided + " AND EXISTS (" + selectOwedRefund + "))"

// selectOwedRefund yields a row if the nodes owe a refund for @attempt or, if that is 0, for the attempt that a sale would name.
const selectOwedRefund = "SELECT 1 FROM " + watchesTable + " WHERE checkout = @id AND " + owesRefund +
	" AND attempt = (SELECT " + payingAttempt + " FROM cartd_ledger_payments WHERE checkout = @id)"
