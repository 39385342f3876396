package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
)

// mergeAttempts merges a checkout.Attempts into the ledger's, and yields a row if that changes anything. The counters
// take their maximum, and the other columns come from the later attempt and revision. So no attempt number is issued
// twice, and a failed attempt stays failed.
const (
	mergeAttempts = insertPayment + `VALUES (@id, @started, @failed, @paid_by, @started_at, @revision, @reference, NULL)
		ON CONFLICT (checkout) DO UPDATE SET
			failed = CASE WHEN @failed > cartd_ledger_payments.failed THEN @failed ELSE cartd_ledger_payments.failed END,
			paid_by = CASE WHEN @paid_by > cartd_ledger_payments.paid_by THEN @paid_by ELSE cartd_ledger_payments.paid_by END,
			started = CASE WHEN ` + isLater + ` THEN @started ELSE cartd_ledger_payments.started END,
			started_at = CASE WHEN ` + isLater + ` THEN @started_at ELSE cartd_ledger_payments.started_at END,
			revision = CASE WHEN ` + isLater + ` THEN @revision ELSE cartd_ledger_payments.revision END,
			reference = CASE WHEN ` + isLater + ` THEN @reference ELSE cartd_ledger_payments.reference END
		WHERE @failed > cartd_ledger_payments.failed OR @paid_by > cartd_ledger_payments.paid_by OR ` + isLater + " RETURNING checkout"
	isLater = "(@started, @revision) > (cartd_ledger_payments.started, cartd_ledger_payments.revision)"
)

func attemptsArgs(id checkout.ID, a checkout.Attempts) Args {
	return Args{
		"id": id[:], "started": int64(a.Started), "failed": int64(a.Failed), "paid_by": int64(a.PaidBy),
		"started_at": millis(a.StartedAt), "revision": int64(a.Revision), "reference": a.Reference,
	}
}

// addJoinedAttempts adds the statements that merge the attempts of a row, whose claims s names, and that make its
// reservation agree with the result. The returned statement yields a row if the attempts have changed.
func (t *Transaction) addJoinedAttempts(row checkout.Row, s checkout.Sale) (changed *Statement) {
	args := attemptsArgs(row.ID, row.Attempts)
	args["claims"], args["expires"] = claims(s), millis(row.ExpiresAt)
	t.add(args, lockCheckout)
	t.addJoinedEarlierAttempts(row)
	changed = t.add(args, mergeAttempts)
	t.add(args, releaseIfFailed, "UPDATE cartd_ledger_reservations SET expires_at = @expires WHERE checkout = @id AND expires_at < @expires")
	if row.Pending(time.Now()) {
		t.add(args, insertReservation+"SELECT value, @id, @started_at, @expires FROM @claims WHERE "+unfailed+
			" AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND "+decided+") ON CONFLICT DO NOTHING")
	}
	return changed
}

// copyErasedAttempts joins the attempts whose checkouts an erasure has deleted from the other ledger. They have ended,
// but may still be pending in l.
func (l *Ledger) copyErasedAttempts(ctx context.Context, from *Ledger, read func(rows int)) error {
	attempts := table{PaymentsTable, []string{"checkout"}, "checkout, " + packedAttempts + ", " + checkoutIsGone}
	return from.scan(ctx, attempts, func(page [][]any) error {
		defer read(len(page))
		var t Transaction
		for _, r := range page {
			if asBool(r[2]) {
				t.add(attemptsArgs(asID(r[0]), asAttempts(r[1])), lockCheckout, mergeAttempts, releaseIfFailed)
			}
		}
		if len(t) == 0 {
			return nil
		}
		return l.db.Run(ctx, t)
	})
}

// checkoutIsGone is true for a row of cartd_ledger_payments whose checkout was erased or purged.
const checkoutIsGone = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_payments.checkout) = 0"
