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
)

// A transaction that changes several watches of a checkout locks that checkout first, so it cannot deadlock with a sale.

const (
	watchesTable = "cartd_ledger_watches"
	insertWatch  = "INSERT INTO " + watchesTable +
		" (checkout, attempt, started_at, expires_at, reference, fields_hash, due_at, erased, withheld) "
	updateWatch = "UPDATE " + watchesTable + " SET "
	thisWatch   = " WHERE checkout = @id AND attempt = @attempt"
	endWatch    = updateWatch + "due_at = NULL, fields_hash = '', refund_since = NULL, withheld = FALSE"

	// These conditions are about a row of cartd_ledger_watches.
	isOrphan   = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_watches.checkout) = 0"
	owesRefund = "refund_since IS NOT NULL AND NOT withheld"
	// hasSold is true for the attempt that completed its checkout.
	hasSold = `((SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_watches.checkout AND state = 'completed') > 0 AND
		(SELECT count(*) FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_watches.checkout AND
			cartd_ledger_watches.attempt = CASE WHEN paid_by = 0 AND failed < started THEN started ELSE paid_by END) > 0)`

	// packedWatch yields a watch as one line. A reference has no control characters.
	packedWatch = "attempt || ' ' || started_at || ' ' || coalesce(due_at, 0) || ' ' || " + watchFlags +
		" || ' ' || fields_hash || ' ' || reference"
	// watchFlags has "o" if a refund is owed, "p" if the payment has been processing, and "r" if its refund is.
	watchFlags = "CASE WHEN " + owesRefund + " THEN 'o' ELSE '' END || " +
		"coalesce((SELECT CASE WHEN refunding THEN 'pr' ELSE 'p' END" + itsProcessing + "), '')"
	// itsWatches yields the watches of a row of cartd_ledger_checkouts.
	itsWatches = "(SELECT string_agg(" + packedWatch + ", '\n') " +
		"FROM cartd_ledger_watches WHERE cartd_ledger_watches.checkout = cartd_ledger_checkouts.id)"

	// Without its WHERE clause, SQLite would read all watches instead of the partial index.
	selectNextCheck = "(SELECT min(due_at) FROM cartd_ledger_watches WHERE due_at IS NOT NULL)"
)

var hasWatchTable = dialect.Exists(watchesTable)

// asWatch converts a value of packedWatch.
func asWatch(packed string) checkout.Watch {
	var fields [6]string
	copy(fields[:], strings.SplitN(packed, " ", len(fields)))
	attempt, _ := strconv.Atoi(fields[0]) // the columns are integers
	startedAt, _ := strconv.ParseInt(fields[1], 10, 64)
	flags := fields[3]
	return checkout.Watch{
		Attempt: attempt, StartedAt: asTime(startedAt), Live: fields[2] != "0", FieldsHash: fields[4], Reference: fields[5],
		RefundOwed: strings.Contains(flags, "o"), Processing: strings.Contains(flags, "p"), Refunding: strings.Contains(flags, "r"),
	}
}

// asWatches converts a value of itsWatches.
func asWatches(value any) (watches []checkout.Watch) {
	for line := range strings.Lines(as[string](value)) {
		watches = append(watches, asWatch(strings.TrimSuffix(line, "\n")))
	}
	slices.SortFunc(watches, func(a, b checkout.Watch) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return watches
}

func watchArgs(id checkout.ID, attempt int, now time.Time) Args {
	return Args{"id": id[:], "attempt": int64(attempt), "now": millis(now), "due": millis(now.Add(checkout.MinWatchInterval))}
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

// SetWatchedReference implements [checkout.Watches].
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
		err = checkout.ErrNoWatchTable
	}
	return row.Head, err
}

// RestartWatches implements [checkout.Watches].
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
		age, checkout.MinWatchInterval.Milliseconds(), checkout.MaxWatchInterval.Milliseconds())
	return "CASE WHEN quiet_since IS NULL AND expires_at > @now AND expires_at < " + next + " THEN expires_at ELSE " + next + " END"
}()

// LeaseWatches returns up to limit watches that are due, and schedules their next checks. The most overdue are chosen.
func (l *Ledger) LeaseWatches(ctx context.Context, now time.Time, limit int) (leases []checkout.WatchLease, _ error) {
	rows, err := l.run(ctx, Args{"now": millis(now), "limit": int64(limit)}, `WITH due AS MATERIALIZED (
		SELECT checkout, attempt FROM cartd_ledger_watches WHERE due_at <= @now ORDER BY due_at LIMIT @limit FOR UPDATE SKIP LOCKED) `+
		updateWatch+"due_at = "+nextCheck+" WHERE (checkout, attempt) IN (SELECT checkout, attempt FROM due) "+
		"RETURNING checkout, due_at, quiet_since, "+packedWatch)
	for _, r := range rows {
		leases = append(leases, checkout.WatchLease{Checkout: asID(r[0]), Until: asTime(r[1]), QuietSince: asTime(r[2]), Watch: asWatch(as[string](r[3]))})
	}
	return leases, err
}

// EndWatch ends a watch, unless it has changed since it was leased. It reports whether that has closed a refund that the nodes
// owed. If the checkout is gone, the watch is deleted, because an erasure must leave no reference.
func (l *Ledger) EndWatch(ctx context.Context, lease checkout.WatchLease) (refunded bool, _ error) {
	const unchanged = thisWatch + " AND coalesce(due_at, 0) = @until AND coalesce(quiet_since, 0) = @quiet"
	args := Args{"id": lease.Checkout[:], "attempt": int64(lease.Attempt), "until": millis(lease.Until), "quiet": millis(lease.QuietSince)}
	var t Transaction
	// Without the lock, a concurrent erasure would keep the watch as live, and this transaction would keep it for its checkout.
	t.add(args, lockCheckout)
	closed := t.add(args, endWatch+unchanged+" AND "+owesRefund+" RETURNING attempt")
	t.add(args, endWatch+unchanged, "DELETE FROM "+watchesTable+thisWatch+" AND due_at IS NULL AND "+isOrphan)
	err := l.db.Run(ctx, t)
	return err == nil && closed.yielded(), err
}
