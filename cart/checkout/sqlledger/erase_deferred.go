package sqlledger

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
)

// A cart whose erasure is deferred has a row in cartd_ledger_deferred_erasures, and is not marked as erased yet.

// completionGrace is how long a deferred erasure waits after a sale, so that a back end that retries the completion gets
// the same response.
const completionGrace = 15 * time.Second

var deferredTable = table{from: "cartd_ledger_deferred_erasures", key: []string{"cart"}}

const (
	insertDeferred = "INSERT INTO cartd_ledger_deferred_erasures (cart, requested_at) "
	isDeferred     = "EXISTS (SELECT 1 FROM cartd_ledger_deferred_erasures WHERE cart = @cart)"
	deferredAmong  = "SELECT cart FROM cartd_ledger_deferred_erasures WHERE cart IN @carts"
	unerasedAmong  = "FROM cartd_ledger_carts WHERE cart IN @carts AND NOT erased"

	// These conditions are about a row of cartd_ledger_checkouts.
	isBeingPaid   = "state IN ('open', 'expired') AND " + mayBePending + " AND " + hasUnfailedAttempt
	isUndelivered = "(SELECT count(*) FROM cartd_ledger_outbox WHERE subject = cartd_ledger_checkouts.id " +
		"AND type = '" + string(Completed) + "') > 0"
	isPayable   = "state = 'open' AND expires_at > @now"
	wasJustSold = "completed_at > @grace AND cart IN (" + deferredAmong + ")"

	// neededAmong yields the guest carts among @carts that have a checkout whose personal data the shop still needs.
	neededAmong = "SELECT cart FROM cartd_ledger_checkouts WHERE cart IN @carts AND customer IS NULL AND (" +
		isBeingPaid + " OR " + isPayable + " OR " + isUndelivered + " OR " + wasJustSold + ")"
)

// EraseDeleted implements [checkout.Erasures].
func (l *Ledger) EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) (deferred []rules.ID, err error) {
	if l.notCreated() {
		return nil, nil
	}
	// Every node repeats the call for as long as an erasure is deferred, so those repeats must not write.
	rows, err := l.run(ctx, deferralArgs(carts, now), deferredAmong+" AND cart IN ("+neededAmong+") EXCEPT "+erasedAmong)
	if err != nil {
		return nil, err
	}
	unchanged := asIDs[rules.ID](rows)
	carts = without(carts, unchanged)
	if len(carts) == 0 {
		return unchanged, nil
	}
	deferred, err = l.eraseOrDefer(ctx, carts, now)
	if err != nil {
		return nil, err
	}
	l.retained.addErasures(without(carts, deferred)...)
	return append(unchanged, deferred...), nil
}

// eraseOrDefer marks the carts that the shop no longer needs as erased, and records the others as deferred. It locks
// their checkouts first, so that no payment starts between that decision and the erasure.
func (l *Ledger) eraseOrDefer(ctx context.Context, carts []rules.ID, now time.Time) (deferred []rules.ID, err error) {
	args := deferralArgs(carts, now)
	var t Transaction
	t.add(args,
		`INSERT INTO cartd_ledger_carts (cart, touched_at) SELECT DISTINCT value, @now FROM @carts WHERE TRUE ORDER BY value
			ON CONFLICT (cart) DO UPDATE SET `+touch,
		"SELECT id FROM cartd_ledger_checkouts WHERE cart IN @carts ORDER BY id FOR UPDATE",
		"UPDATE cartd_ledger_carts SET erased = TRUE, erased_at = CURRENT_TIMESTAMP WHERE cart IN @carts AND cart NOT IN ("+neededAmong+")",
		insertDeferred+"SELECT cart, @now "+unerasedAmong+" ON CONFLICT DO NOTHING",
		"DELETE FROM cartd_ledger_deferred_erasures WHERE "+ofErased,
		"DELETE FROM cartd_ledger_outbox WHERE cart IN @carts AND type = '"+string(Abandoned)+"'")
	t.addErasure(list(carts), keepUnsold)
	unerased := t.add(args, "SELECT cart "+unerasedAmong)
	if err := l.runConfirmed(ctx, t); err != nil {
		return nil, err
	}
	return asIDs[rules.ID](unerased.Rows), nil
}

// retryDeferred completes the deferred erasures that no longer have to wait. The nodes do that sooner, but only for as
// long as their stores remember the carts.
func (l *Ledger) retryDeferred(ctx context.Context, now time.Time) error {
	return l.scan(ctx, deferredTable.with("cart"), func(page [][]any) error {
		_, err := l.EraseDeleted(ctx, asIDs[rules.ID](page), now)
		return err
	})
}

func deferralArgs(carts []rules.ID, now time.Time) Args {
	return withLapses(Args{"carts": list(carts), "now": millis(now), "grace": millis(now.Add(-completionGrace))}, now)
}

// without returns a copy of carts that omits the excluded ones.
func without(carts, excluded []rules.ID) []rules.ID {
	return slices.DeleteFunc(slices.Clone(carts), func(id rules.ID) bool { return slices.Contains(excluded, id) })
}
