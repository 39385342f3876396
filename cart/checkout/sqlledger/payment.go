package sqlledger

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
)

const (
	insertPayment = "INSERT INTO cartd_ledger_payments (checkout, started, failed, paid_by, started_at, revision, reference, changed_at) "
	updatePayment = "UPDATE cartd_ledger_payments SET changed_at = CURRENT_TIMESTAMP, "
	// unfailed is true if the latest attempt of the checkout @id has not failed.
	unfailed = "EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND failed < started)"
	// hasUnfailedAttempt is like unfailed, for the current row of cartd_ledger_checkouts.
	hasUnfailedAttempt = "((SELECT count(*) FROM cartd_ledger_payments WHERE checkout = cartd_ledger_checkouts.id AND failed < started) > 0)"
	// isStartable is true if the checkout @id is open, and has no pending attempt.
	isStartable = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND " + unindexedState + " = 'open' AND " +
		"expires_at > @now AND NOT " + unfailed + ")"
	// lacksPersonalData is true if the checkout @id has been erased.
	lacksPersonalData = "(SELECT coalesce(length(personal), 0) FROM cartd_ledger_offers WHERE id = @id) = 0"

	// packedAttempts yields a row of cartd_ledger_payments as one value, so that a subquery can return it.
	packedAttempts = "started || ' ' || failed || ' ' || paid_by || ' ' || started_at || ' ' || revision || ' ' || reference"
)

// asAttempts converts a value of packedAttempts.
func asAttempts(value any) checkout.Attempts {
	var numbers [5]int64
	fields := strings.SplitN(as[string](value), " ", len(numbers)+1)
	if len(fields) <= len(numbers) {
		return checkout.Attempts{}
	}
	for i := range numbers {
		numbers[i], _ = strconv.ParseInt(fields[i], 10, 64) // the columns are integers
	}
	return checkout.Attempts{
		Started: int(numbers[0]), Failed: int(numbers[1]), PaidBy: int(numbers[2]),
		StartedAt: asTime(numbers[3]), Revision: int(numbers[4]), Reference: fields[5],
	}
}

// StartPayment implements [checkout.Payments].
//
// The transaction claims the sale numbers and entries as a sale does, and gives them up again before it commits. That
// fails if any of them is sold. It also makes the transaction take turns with every sale and attempt that it conflicts
// with, so that the later one sees the earlier one's reservation.
//
// If the holds clearly do not fit, the first statement ends the transaction, before it has written or locked a row.
func (l *Ledger) StartPayment(ctx context.Context, s checkout.Sale) (result checkout.Reserved, err error) {
	const provisional = " AND checkout = @id AND " + isUndecided
	startable := isStartable
	if s.Watched { // nothing would end an attempt without its watch
		startable += " AND " + hasWatchTable
	}
	where := "WHERE " + startable
	ownObstacle := func(row checkout.Row) error {
		if len(row.Personal) == 0 && !row.Pending(s.Now) {
			return checkout.ErrCheckoutErased
		}
		return nil
	}
	mayBeLate := len(s.Holds) > 0
	result.Head, result.SoldBy, err = l.compete(ctx, s, ownObstacle, func(s checkout.Sale) (checkout.Row, error) {
		args := saleArgs(s)
		var t Transaction
		if mayBeLate {
			t.add(args, dialect.RejectIf(isStartable+" AND NOT "+l.holdsFit(args, s.Holds)))
			mayBeLate = false // compete tries again only if it has found no reason to refuse
		}
		t.addClaims(s, args, where)
		t.add(args, failIfReserved(where)+" OR ("+lacksPersonalData+" AND "+startable+")",
			insertReservation+"SELECT value, @id, @now, (SELECT expires_at FROM cartd_ledger_checkouts WHERE id = @id) FROM @claims "+
				where+" ON CONFLICT DO NOTHING")
		t.add(args, archiveLatest(where))
		var lacksTable *Statement
		if s.Watched {
			t.addNextWatch(s, where)
			lacksTable = t.add(nil, "SELECT 1 WHERE NOT "+hasWatchTable)
		}
		for _, turn := range s.Turns {
			t.add(turnArgs(s, turn), "DELETE FROM cartd_ledger_turns WHERE cart = @cart AND turn = @turn"+provisional)
		}
		t.add(args, "DELETE FROM cartd_ledger_sold WHERE entry IN @entries"+provisional)
		t.addHolds(s.ID, s.Holds, args, startable, "TRUE")
		started := t.add(args, insertPayment+"SELECT @id, 1, 0, 0, @now, 0, '', CURRENT_TIMESTAMP "+where+` ON CONFLICT (checkout) DO UPDATE
			SET started = cartd_ledger_payments.started + 1, started_at = @now, revision = 0, reference = '', changed_at = CURRENT_TIMESTAMP
			RETURNING checkout`)
		row, err := l.decide(ctx, t, s.ID, s.Now)
		if lacksTable.yielded() {
			return row, checkout.ErrNoWatchTable
		}
		result.Started = err == nil && len(started.Rows) > 0
		return row, err
	})
	return result, err
}

const setReference = updatePayment + `reference = @reference, revision = revision + 1
	WHERE checkout = @id AND started = @attempt AND reference <> @reference AND EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id)`

// SetPaymentReference implements [checkout.Payments].
func (l *Ledger) SetPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Head, error) {
	var t Transaction
	t.add(Args{"id": id[:], "attempt": int64(attempt), "reference": reference}, lockCheckout, setReference)
	row, err := l.runAndGet(ctx, t, id)
	return row.Head, err
}

// TryPaymentReference implements [checkout.Payments].
func (l *Ledger) TryPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Row, bool, error) {
	args := Args{"id": id[:], "attempt": int64(attempt), "reference": reference}
	var t Transaction
	changed := t.add(args, lockCheckout, setReference+" AND "+l.Expected().intact(args)+" RETURNING checkout")
	row, err := l.runAndGet(ctx, t, id)
	return row, err == nil && changed.yielded(), err
}

// FailPayment implements [checkout.Payments].
func (l *Ledger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	return l.failPayment(ctx, id, attempt, isUndecided)
}

// failPayment fails an attempt if the SQL condition allowed is true.
func (l *Ledger) failPayment(ctx context.Context, id checkout.ID, attempt int, allowed string) (checkout.Head, error) {
	var t Transaction
	t.add(Args{"id": id[:], "attempt": int64(attempt)}, lockCheckout,
		updatePayment+"failed = started WHERE checkout = @id AND started = @attempt AND failed < started AND "+allowed,
		releaseIfFailed)
	t.addHoldRelease(id)
	row, err := l.runAndGet(ctx, t, id)
	return row.Head, err
}

// CancelUnlessPending implements [checkout.Payments].
func (l *Ledger) CancelUnlessPending(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return l.cancel(ctx, id, now, undecided+" AND NOT ("+mayBePending+" AND "+unfailed+")")
}

// cartd_ledger_payments describes only a checkout's latest attempt. When the next one starts, that description moves to
// cartd_ledger_attempts, because the earlier payment may still succeed or need a refund.

const (
	insertEarlierAttempt = "INSERT INTO cartd_ledger_attempts (checkout, attempt, started_at, reference) "
	// keepReference resolves a conflict with a copy from another ledger, which may predate the reference.
	keepReference = " ON CONFLICT (checkout, attempt) DO UPDATE SET reference = excluded.reference WHERE cartd_ledger_attempts.reference = ''"

	// itsEarlierAttempts yields the earlier attempts of a row of cartd_ledger_checkouts, one per line. A reference has no
	// control characters.
	itsEarlierAttempts = "(SELECT string_agg(attempt || ' ' || started_at || ' ' || reference, '\n') " +
		"FROM cartd_ledger_attempts WHERE cartd_ledger_attempts.checkout = cartd_ledger_checkouts.id)"
)

// asEarlierAttempts converts a value of itsEarlierAttempts.
func asEarlierAttempts(value any) (attempts []checkout.Payment) {
	for line := range strings.Lines(as[string](value)) {
		number, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		started, reference, _ := strings.Cut(rest, " ")
		attempt, _ := strconv.Atoi(number) // both columns are integers
		startedAt, _ := strconv.ParseInt(started, 10, 64)
		attempts = append(attempts, checkout.Payment{Attempt: attempt, StartedAt: asTime(startedAt), Reference: reference})
	}
	slices.SortFunc(attempts, func(a, b checkout.Payment) int { return cmp.Compare(a.Attempt, b.Attempt) })
	return attempts
}

// archiveLatest returns a statement that copies the latest attempt of the checkout @id to its earlier ones, if the given
// WHERE clause holds.
func archiveLatest(where string) string {
	return insertEarlierAttempt + "SELECT checkout, started, started_at, reference FROM cartd_ledger_payments " +
		where + " AND checkout = @id" + keepReference
}

// addJoinedEarlierAttempts adds the statements that merge the earlier attempts of a row from another ledger. If one of
// the two ledgers has started more attempts, the other's latest becomes an earlier one. The statements must precede
// mergeAttempts.
func (t *Transaction) addJoinedEarlierAttempts(row checkout.Row) {
	const values = "SELECT @id, @attempt, @started_at, @reference "
	for _, p := range row.EarlierAttempts {
		args := Args{"id": row.ID[:], "attempt": int64(p.Attempt), "started_at": millis(p.StartedAt), "reference": p.Reference}
		t.add(args, insertEarlierAttempt+values+"WHERE TRUE"+keepReference)
	}
	latest := row.Attempts
	t.add(Args{"id": row.ID[:], "attempt": int64(latest.Started), "started_at": millis(latest.StartedAt), "reference": latest.Reference},
		archiveLatest("WHERE started < @attempt"),
		insertEarlierAttempt+values+"FROM cartd_ledger_payments WHERE checkout = @id AND started > @attempt"+keepReference)
}

const (
	insertReservation = "INSERT INTO cartd_ledger_reservations (claim, checkout, started_at, expires_at) "
	release           = "DELETE FROM cartd_ledger_reservations WHERE checkout = @id"
	releaseIfFailed   = release + " AND NOT " + unfailed
	// hasReservation counts, because PostgreSQL would scan the table for EXISTS, expecting an early match.
	hasReservation = "((SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = @id) > 0)"

	// isUnlapsed is true for a row of cartd_ledger_reservations until its attempt expires, and mayBePending likewise for a row of
	// cartd_ledger_checkouts.
	isUnlapsed   = "(expires_at >= @lapsed OR (expires_at >= @slow_lapsed AND " + isForProcessing + "))"
	mayBePending = "(expires_at >= @lapsed OR (expires_at >= @slow_lapsed AND " + isProcessing + "))"

	// binding selects the reservations that are in force. The others wait for the purge: either the period for late
	// payments has ended, or a release without payment attempts left the row behind when it closed or deleted the checkout.
	binding = isUnlapsed + ` AND
		coalesce((SELECT state FROM cartd_ledger_checkouts WHERE id = cartd_ledger_reservations.checkout), '') IN ('open', 'expired')`

	// outranks is false for a slow payment's reservation if the checkout @id has one too. Otherwise two of them would block each other
	// after ledgers were merged.
	outranks = "(expires_at >= @lapsed OR (SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = @id AND " + isUnlapsed + ") = 0)"

	// holders yields the checkouts other than @id that have reserved any of @claims.
	holders = `(SELECT (SELECT checkout FROM cartd_ledger_reservations WHERE claim = value AND checkout <> @id AND ` +
		binding + " AND " + outranks + ` LIMIT 1) AS holder
		FROM @claims) AS holders WHERE holder IS NOT NULL`
	selectHolder = "SELECT holder, (SELECT started FROM cartd_ledger_payments WHERE checkout = holder) FROM " + holders + " LIMIT 1"
)

// withLapses adds the expiry times before which attempts are no longer pending by now: @slow_lapsed for those whose payments have
// been processing, and @lapsed for the others.
func withLapses(args Args, now time.Time) Args {
	args["lapsed"] = millis(now.Add(-checkout.LatePayment))
	args["slow_lapsed"] = millis(now.Add(-checkout.SlowPayment))
	return args
}

// claims returns what an attempt to pay for s reserves: its carts and entries. A whole cart stands for its next sale
// number, which can change when ledgers are merged. Entries have a prefix, so that none can equal a cart id.
func claims(s checkout.Sale) [][]byte {
	all := make([][]byte, 0, len(s.Turns)+len(s.Keys))
	for i := range s.Turns {
		all = append(all, s.Turns[i].Cart[:])
	}
	for _, key := range s.Keys {
		all = append(all, append([]byte{'e'}, key[:]...))
	}
	return all
}

// failWithDuplicate fails the transaction with ErrDuplicate if the WHERE clause that the caller appends holds. Portable SQL
// cannot raise an error, so the statement inserts the offer of the checkout @id a second time.
const failWithDuplicate = "INSERT INTO cartd_ledger_offers (id, goods) SELECT @id, @id "

// failIfReserved returns a statement that fails if the given WHERE clause holds and another checkout has reserved any of
// @claims.
func failIfReserved(where string) string {
	return failWithDuplicate + where + " AND EXISTS (SELECT 1 FROM " + holders + ")"
}
