package sqlledger

import (
	"context"
	"strconv"
	"strings"
	"time"

	"cartd/cart/checkout"
)

const (
	insertPayment = "INSERT INTO cartd_ledger_payments (checkout, started, failed, paid_by, started_at, revision, reference, changed_at) "
	updatePayment = "UPDATE cartd_ledger_payments SET changed_at = CURRENT_TIMESTAMP, "
	// unfailed is true if the latest attempt of the checkout @id has not failed.
	unfailed = "EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @id AND failed < started)"
	// hasUnfailedAttempt is like unfailed, for the current row of cartd_ledger_checkouts.
	hasUnfailedAttempt = "((SELECT count(*) FROM cartd_ledger_payments WHERE checkout = cartd_ledger_checkouts.id AND failed < started) > 0)"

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

// StartPayment implements [checkout.PaymentLedger].
//
// The transaction claims the sale numbers and entries as a sale does, and gives them up again before it commits. That
// fails if any of them is sold. It also makes the transaction take turns with every sale and attempt that it conflicts
// with, so that the later one sees the earlier one's reservation.
func (l *Ledger) StartPayment(ctx context.Context, s checkout.Sale) (result checkout.Reserved, err error) {
	const (
		startable   = "id = @id AND state = 'open' AND expires_at > @now AND NOT " + unfailed
		ifStartable = "WHERE EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE " + startable + ")"
		provisional = " AND checkout = @id AND " + isUndecided
	)
	result.Head, result.SoldBy, err = l.compete(ctx, s, func(s checkout.Sale) (checkout.Row, error) {
		args := saleArgs(s)
		var t Transaction
		t.addClaims(s, args, ifStartable)
		t.add(args, failIfReserved(ifStartable),
			insertReservation+"SELECT value, @id, @now, (SELECT expires_at FROM cartd_ledger_checkouts WHERE id = @id) FROM @claims "+
				ifStartable+" ON CONFLICT DO NOTHING")
		t.add(args, archiveLatest(ifStartable))
		started := t.add(args, insertPayment+"SELECT @id, 1, 0, 0, @now, 0, '', CURRENT_TIMESTAMP "+ifStartable+` ON CONFLICT (checkout) DO UPDATE
			SET started = cartd_ledger_payments.started + 1, started_at = @now, revision = 0, reference = '', changed_at = CURRENT_TIMESTAMP
			RETURNING checkout`)
		for _, turn := range s.Turns {
			t.add(turnArgs(s, turn), "DELETE FROM cartd_ledger_turns WHERE cart = @cart AND turn = @turn"+provisional)
		}
		t.add(args, "DELETE FROM cartd_ledger_sold WHERE entry IN @entries"+provisional)
		row, err := l.decide(ctx, t, s.ID, s.Now)
		result.Started = err == nil && len(started.Rows) > 0
		return row, err
	})
	return result, err
}

// SetPaymentReference implements [checkout.PaymentLedger].
func (l *Ledger) SetPaymentReference(ctx context.Context, id checkout.ID, attempt int, reference string) (checkout.Head, error) {
	var t Transaction
	t.add(Args{"id": id[:], "attempt": int64(attempt), "reference": reference}, lockCheckout,
		updatePayment+`reference = @reference, revision = revision + 1 WHERE checkout = @id AND started = @attempt AND reference <> @reference
			AND EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id)`)
	row, err := l.runAndGet(ctx, t, id)
	return row.Head, err
}

// FailPayment implements [checkout.PaymentLedger].
func (l *Ledger) FailPayment(ctx context.Context, id checkout.ID, attempt int) (checkout.Head, error) {
	var t Transaction
	t.add(Args{"id": id[:], "attempt": int64(attempt)}, lockCheckout,
		updatePayment+"failed = started WHERE checkout = @id AND started = @attempt AND failed < started AND "+isUndecided,
		releaseIfFailed)
	row, err := l.runAndGet(ctx, t, id)
	return row.Head, err
}

// CancelUnlessPending implements [checkout.PaymentLedger].
func (l *Ledger) CancelUnlessPending(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return l.cancel(ctx, id, now, undecided+" AND NOT (expires_at >= @lapsed AND "+unfailed+")")
}
