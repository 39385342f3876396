package sqlledger

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/internal/engine/watch"
)

// A transaction that changes several watches of a checkout locks that checkout first, so it cannot deadlock with a sale. The
// exported methods in this file are for packages checkout and payment.

const (
	watchesTable = "cartd_ledger_watches"
	insertWatch  = "INSERT INTO " + watchesTable +
		" (checkout, attempt, started_at, expires_at, reference, fields_hash, due_at, erased, withheld) "
	updateWatch = "UPDATE " + watchesTable + " SET "
	thisWatch   = " WHERE checkout = @id AND attempt = @attempt"
	endWatch    = updateWatch + "due_at = NULL, fields_hash = '', refund_since = NULL, withheld = FALSE"

	// These conditions are about a row of cartd_ledger_watches.
	isOrphan = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_watches.checkout) = 0"
	// hasSold is true for the attempt that completed its checkout.
	hasSold = `((SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_watches.checkout AND state = 'completed') > 0 AND
		(SELECT count(*) FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_watches.checkout AND
			cartd_ledger_watches.attempt = CASE WHEN paid_by = 0 AND failed < started THEN started ELSE paid_by END) > 0)`

	// packedWatch yields a watch as one line. A reference has no control characters.
	packedWatch = "attempt || ' ' || started_at || ' ' || coalesce(due_at, 0) || ' ' || fields_hash || ' ' || reference"
	// itsWatches yields the watches of a row of cartd_ledger_checkouts.
	itsWatches = "(SELECT string_agg(" + packedWatch + ", '\n') " +
		"FROM cartd_ledger_watches WHERE cartd_ledger_watches.checkout = cartd_ledger_checkouts.id)"

	// Without its WHERE clause, SQLite would read all watches instead of the partial index.
	selectNextCheck = "(SELECT min(due_at) FROM cartd_ledger_watches WHERE due_at IS NOT NULL)"
)

var hasWatchTable = dialect.Exists(watchesTable)

// asWatch converts a value of packedWatch.
func asWatch(packed string) watch.Watch {
	var fields [5]string
	copy(fields[:], strings.SplitN(packed, " ", len(fields)))
	attempt, _ := strconv.Atoi(fields[0]) // the columns are integers
	startedAt, _ := strconv.ParseInt(fields[1], 10, 64)
	return watch.Watch{Attempt: attempt, StartedAt: asTime(startedAt), Live: fields[2] != "0", FieldsHash: fields[3], Reference: fields[4]}
}

// asWatches converts a value of itsWatches.
func asWatches(value any) (watches []watch.Watch) {
	for line := range strings.Lines(as[string](value)) {
		watches = append(watches, asWatch(strings.TrimSuffix(line, "\n")))
	}
	slices.SortFunc(watches, func(a, b watch.Watch) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return watches
}

func watchArgs(id checkout.ID, attempt int, now time.Time) Args {
	return Args{"id": id[:], "attempt": int64(attempt), "now": millis(now), "due": millis(now.Add(watch.MinInterval))}
}

// addNextWatch adds the statement that watches the attempt that s is about to start, if the given WHERE clause holds.
func (t *Transaction) addNextWatch(s checkout.Sale, where string) {
	args := watchArgs(s.ID, 0, s.Now)
	args["hash"] = s.FieldsHash
	// A conflicting row is from before the ledger's other tables were restored.
	t.add(args, insertWatch+`SELECT @id, coalesce((SELECT started FROM cartd_ledger_payments WHERE checkout = @id), 0) + 1, @now,
		(SELECT expires_at FROM cartd_ledger_checkouts WHERE id = @id), '', @hash, @due, FALSE, FALSE `+where+`
		ON CONFLICT (checkout, attempt) DO UPDATE SET started_at = @now, expires_at = excluded.expires_at, reference = '',
			fields_hash = @hash, due_at = @due, quiet_since = NULL, erased = FALSE, refund_since = NULL, withheld = FALSE`)
}

// addSoldWatches adds the statements that end the watch of a sale's attempt, and make the checkout's other live watches due.
// They must follow the update of paid_by, and precede that of the checkout's state.
func (t *Transaction) addSoldWatches(args Args) {
	const ofSale = " WHERE checkout = @id AND " + isUndecided
	t.add(args,
		endWatch+ofSale+" AND attempt = (SELECT paid_by FROM cartd_ledger_payments WHERE checkout = @id)",
		updateWatch+"due_at = @now"+ofSale+" AND coalesce(due_at, 0) > @now")
}

// SetWatchedReference is like [Ledger.SetPaymentReference], and also stores the reference with the attempt's watch. The watch
// becomes live even if the attempt has ended, because there is now a payment to cancel.
func (l *Ledger) SetWatchedReference(
	ctx context.Context, id checkout.ID, attempt int, reference string, now time.Time,
) (checkout.Head, error) {
	args := watchArgs(id, attempt, now)
	args["reference"] = reference
	var t Transaction
	t.add(args, lockCheckout, setReference)
	stored := t.add(args, updateWatch+"reference = @reference, due_at = @due, quiet_since = NULL"+thisWatch+" RETURNING attempt")
	row, err := l.runAndGet(ctx, t, id)
	if err == nil && !stored.yielded() {
		err = watch.ErrNoTable
	}
	return row.Head, err
}

// RestartWatches starts a new quiet period for attempts that have ended, and makes their watches due at its end. It resumes
// watches that have ended, except that of the attempt that completed the checkout.
func (l *Ledger) RestartWatches(ctx context.Context, id checkout.ID, attempts []int, now time.Time) error {
	var t Transaction
	t.add(Args{"id": id[:]}, lockCheckout)
	for _, attempt := range attempts {
		t.add(watchArgs(id, attempt, now), updateWatch+"due_at = @due, quiet_since = @now"+thisWatch+" AND NOT "+hasSold)
	}
	return l.db.Run(ctx, t)
}

// nextCheck is the time of the check after one that begins at @now.
var nextCheck = func() string {
	const age = "(@now - CASE WHEN quiet_since IS NOT NULL THEN quiet_since WHEN expires_at <= @now THEN expires_at ELSE started_at END)"
	next := fmt.Sprintf("(@now + CASE WHEN %[1]s < %[2]d THEN %[2]d WHEN %[1]s > %[3]d THEN %[3]d ELSE %[1]s END)",
		age, watch.MinInterval.Milliseconds(), watch.MaxInterval.Milliseconds())
	return "CASE WHEN quiet_since IS NULL AND expires_at > @now AND expires_at < " + next + " THEN expires_at ELSE " + next + " END"
}()

// LeaseWatches returns up to limit watches that are due, and schedules their next checks. The most overdue are chosen.
func (l *Ledger) LeaseWatches(ctx context.Context, now time.Time, limit int) (leases []watch.Lease, _ error) {
	rows, err := l.run(ctx, Args{"now": millis(now), "limit": int64(limit)}, `WITH due AS MATERIALIZED (
		SELECT checkout, attempt FROM cartd_ledger_watches WHERE due_at <= @now ORDER BY due_at LIMIT @limit FOR UPDATE SKIP LOCKED) `+
		updateWatch+"due_at = "+nextCheck+" WHERE (checkout, attempt) IN (SELECT checkout, attempt FROM due) "+
		"RETURNING checkout, due_at, quiet_since, "+packedWatch)
	for _, r := range rows {
		leases = append(leases, watch.Lease{Checkout: asID(r[0]), Until: asTime(r[1]), QuietSince: asTime(r[2]), Watch: asWatch(as[string](r[3]))})
	}
	return leases, err
}

// EndWatch ends a watch, unless it has changed since it was leased. It reports whether that has closed a refund that the nodes
// owed. If the checkout is gone, the watch is deleted, because an erasure must leave no reference.
func (l *Ledger) EndWatch(ctx context.Context, lease watch.Lease) (refunded bool, _ error) {
	const unchanged = thisWatch + " AND coalesce(due_at, 0) = @until AND coalesce(quiet_since, 0) = @quiet"
	args := Args{"id": lease.Checkout[:], "attempt": int64(lease.Attempt), "until": millis(lease.Until), "quiet": millis(lease.QuietSince)}
	var t Transaction
	// Without the lock, a concurrent erasure would keep the watch as live, and this transaction would keep it for its checkout.
	t.add(args, lockCheckout)
	closed := t.add(args, endWatch+unchanged+" AND refund_since IS NOT NULL AND NOT withheld RETURNING attempt")
	t.add(args, endWatch+unchanged, "DELETE FROM "+watchesTable+thisWatch+" AND due_at IS NULL AND "+isOrphan)
	err := l.db.Run(ctx, t)
	return err == nil && closed.yielded(), err
}

// RecordRefund durably records that the payment of an attempt has bought nothing. It reports false if the attempt has completed
// its checkout after all. The first call restarts the watch, so that a check with an older reply cannot end it.
//
// The refund is withheld if the ledger may have lost the attempt's sale: it is missing data, was restored or had a loss
// accepted since the attempt started, or lacks the attempt for another reason than an erasure. It is also withheld if a back end
// completed the checkout without naming an attempt, because it may have seen this payment.
func (l *Ledger) RecordRefund(ctx context.Context, id checkout.ID, attempt int, now time.Time) (_ watch.Refund, owed bool, _ error) {
	const (
		predatesLoss = "EXISTS (SELECT 1 FROM cartd_ledger_searches WHERE through >= cartd_ledger_watches.started_at AND " +
			"(region IN ('" + markAccepted + "', '" + markJoining + "') OR region LIKE '" + markRestored + "%'))"
		soldByHand = "(" + isCompleted + " AND EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND paid_by = 0 AND failed = started))"
		isUnknown  = "(" + isOrphan + " OR NOT EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND started >= @attempt))"
		record     = "refund_since = coalesce(refund_since, @now), due_at = CASE WHEN refund_since IS NULL THEN @due ELSE due_at END, " +
			"quiet_since = CASE WHEN refund_since IS NULL THEN @now ELSE quiet_since END"
	)
	expected, pending := l.expected.get()
	if pending {
		return watch.Refund{}, false, checkout.ErrIncomplete
	}
	args := watchArgs(id, attempt, now)
	withheld := "(NOT (" + expected.intact(args) + ") OR " + predatesLoss + " OR " + soldByHand + " OR (" + isUnknown + " AND NOT erased))"
	var t Transaction
	recorded := t.add(args, lockCheckout,
		updateWatch+record+", withheld = "+withheld+thisWatch+" AND NOT "+hasSold+" RETURNING "+refundColumns)
	if err := l.db.Run(ctx, t); err != nil || !recorded.yielded() {
		return watch.Refund{}, false, err
	}
	return asRefund(recorded.Rows[0]), true, nil
}

const refundColumns = "checkout, attempt, reference, refund_since, withheld"

func asRefund(r []any) watch.Refund {
	return watch.Refund{
		Checkout: asID(r[0]), Attempt: int(as[int64](r[1])), Reference: as[string](r[2]), Since: asTime(r[3]), Withheld: asBool(r[4]),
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
	count(CASE WHEN withheld THEN 1 END) FROM cartd_ledger_watches WHERE due_at IS NOT NULL) AS watches`

func asWatchStats(r []any) watch.Stats {
	return watch.Stats{Live: as[int64](r[0]), Refunds: as[int64](r[1]), OldestRefund: asTime(r[2]), Withheld: as[int64](r[3])}
}
