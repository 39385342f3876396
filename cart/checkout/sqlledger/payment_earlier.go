package sqlledger

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"cartd/cart/checkout"
)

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
