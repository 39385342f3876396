package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
)

// A pending attempt whose payment has been processing keeps its reservation for checkout.SlowPayment instead of
// checkout.LatePayment. A reservation that has lapsed never comes back, because another checkout may have taken its claims.

const (
	processingTable = "cartd_ledger_processing"

	// itsProcessing selects the row that belongs to a row of cartd_ledger_watches.
	itsProcessing = ` FROM cartd_ledger_processing WHERE cartd_ledger_processing.checkout = cartd_ledger_watches.checkout AND
		cartd_ledger_processing.attempt = cartd_ledger_watches.attempt AND cartd_ledger_processing.started_at = cartd_ledger_watches.started_at`
	isRefunding = "((SELECT count(*)" + itsProcessing + " AND refunding) > 0)"

	// processingCheckouts counts the checkouts whose latest attempts have been processing. The caller appends "AND checkout = ...".
	processingCheckouts = `SELECT count(*) FROM cartd_ledger_processing WHERE (attempt, started_at) =
		(SELECT started, started_at FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_processing.checkout)`
	// isForProcessing is about a row of cartd_ledger_reservations.
	isForProcessing = "((" + processingCheckouts + " AND checkout = cartd_ledger_reservations.checkout) > 0)"
	// isProcessing yields [checkout.Head.Processing] for a row of cartd_ledger_checkouts.
	isProcessing = "((" + processingCheckouts + ` AND checkout = cartd_ledger_checkouts.id AND
		(SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = cartd_ledger_checkouts.id) > 0) > 0)`

	// hasNoLiveWatch is about a row of cartd_ledger_processing.
	hasNoLiveWatch = `(SELECT due_at FROM cartd_ledger_watches WHERE cartd_ledger_watches.checkout = cartd_ledger_processing.checkout AND
		cartd_ledger_watches.attempt = cartd_ledger_processing.attempt) IS NULL`

	// The caller may append further assignments.
	insertProcessing = "INSERT INTO " + processingTable + " (checkout, attempt, started_at, refunding) " +
		"SELECT checkout, attempt, started_at, @refunding FROM " + watchesTable + thisWatch +
		" ON CONFLICT (checkout, attempt) DO UPDATE SET started_at = excluded.started_at"
)

var hasProcessingTable = dialect.Exists(processingTable)

// RecordProcessing records that the provider has been processing the payment of a watched attempt, and whether it is now
// processing a refund of it. Without the table, it records nothing.
func (l *Ledger) RecordProcessing(ctx context.Context, id checkout.ID, attempt int, refunding bool, now time.Time) error {
	args := withLapses(Args{"id": id[:], "attempt": int64(attempt), "refunding": refunding}, now)
	_, err := l.run(ctx, args, lockCheckout, release+" AND NOT "+isUnlapsed, insertProcessing+", refunding = @refunding")
	return err
}

// FailUnlessProcessing is like [Ledger.FailPayment], but leaves an attempt pending if its payment has been processing, or if
// the ledger has no table to record that.
func (l *Ledger) FailUnlessProcessing(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	return l.failPayment(ctx, id, attempt, isUndecided+" AND "+hasProcessingTable+" AND ("+processingCheckouts+" AND checkout = @id) = 0")
}
