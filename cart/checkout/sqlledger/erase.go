package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

const (
	erasedAmong = "SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts AND erased"
	ofErased    = "cart IN (" + erasedAmong + ")"
	erasedIDs   = "SELECT id FROM cartd_ledger_checkouts WHERE " + ofErased
	// allErasedIDs also yields the checkouts that were erased by their own ids.
	allErasedIDs = erasedIDs + " UNION " + erasedAmong

	// isEndedWatch hides its IS NULL from PostgreSQL. Without statistics, the planner takes that for selective, and reads
	// all watches.
	isEndedWatch = "CASE WHEN due_at IS NULL THEN TRUE ELSE FALSE END"
	// watchesPending is true for the live watch of an attempt that has not failed.
	watchesPending = "due_at IS NOT NULL AND " +
		"attempt > (SELECT failed FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_watches.checkout)"
)

// unsoldPolicy says what an erasure does with the uncompleted checkouts of guests.
type unsoldPolicy bool

const keepUnsold, deleteUnsold unsoldPolicy = false, true

// addErasure adds the statements that remove personal data from the checkouts and events of those carts that are marked
// as erased. The list may also have the ids of customer merges and of checkouts; see [Ledger.EraseCheckouts].
//
// A customer's uncompleted checkouts are deleted; with deleteUnsold, so are those of guests. Otherwise a guest's
// checkout stays, because deleting a cart must not lose an order that is being paid. For the same reason, a checkout
// with a pending payment attempt always stays.
func (t *Transaction) addErasure(carts [][]byte, policy unsoldPolicy) {
	const unsold = erasedIDs + ` AND state <> 'completed' AND (@all OR customer IS NOT NULL)
		AND (SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = cartd_ledger_checkouts.id) = 0`
	t.add(Args{"carts": carts, "all": policy == deleteUnsold},
		"SELECT id FROM cartd_ledger_checkouts WHERE id IN ("+allErasedIDs+") ORDER BY id FOR UPDATE",
		"UPDATE cartd_ledger_payments SET failed = started, reference = '' WHERE checkout IN ("+unsold+")",
		"DELETE FROM cartd_ledger_attempts WHERE checkout IN ("+unsold+")",
		// A live watch keeps its reference, so that a late payment is refunded.
		"DELETE FROM "+watchesTable+" WHERE checkout IN ("+unsold+") AND "+isEndedWatch,
		updateWatch+"erased = TRUE WHERE checkout IN ("+unsold+")",
		// A pending payment is checked at once, which cancels it. A repeated erasure finds no hash, and causes no check.
		updateWatch+"fields_hash = '', due_at = CASE WHEN "+watchesPending+" THEN started_at ELSE due_at END "+
			"WHERE fields_hash <> '' AND checkout IN ("+allErasedIDs+")",
		"DELETE FROM cartd_ledger_offers WHERE id IN ("+unsold+")",
		"DELETE FROM cartd_ledger_checkouts WHERE id IN ("+unsold+")",
		"DELETE FROM cartd_ledger_outbox WHERE "+ofErased+" AND subject NOT IN ("+erasedIDs+")",
		"UPDATE cartd_ledger_offers SET personal = NULL WHERE personal IS NOT NULL AND id IN ("+erasedIDs+")",
		"DELETE FROM "+mergesTable+" WHERE id IN ("+erasedAmong+")",
		// The digest is a hash of personal data too.
		"UPDATE cartd_ledger_checkouts SET customer = NULL, digest = NULL WHERE (customer IS NOT NULL OR digest IS NOT NULL) AND "+ofErased,
		"UPDATE cartd_ledger_checkouts SET customer = NULL, digest = NULL "+
			"WHERE (customer IS NOT NULL OR digest IS NOT NULL) AND id IN ("+erasedAmong+")",
		"UPDATE cartd_ledger_offers SET personal = NULL WHERE personal IS NOT NULL AND id IN ("+erasedAmong+")")
}

// Erase removes the personal data of the given carts and, if customer is not empty, of that customer. All of the
// customer's carts in the ledger are marked as erased, so that neither a restore nor a failover brings the data back.
func (l *Ledger) Erase(ctx context.Context, customer string, carts []rules.ID, now time.Time) error {
	if l.notCreated() {
		return nil
	}
	if customer == "" {
		return l.erase(ctx, carts, now, keepUnsold)
	}
	customerCarts, err := l.run(ctx, Args{"customer": customer},
		"SELECT cart FROM cartd_ledger_checkouts WHERE customer = @customer "+
			"UNION SELECT cart FROM cartd_ledger_outbox WHERE customer = @customer")
	if err != nil {
		return err
	}
	return l.erase(ctx, append(asIDs[rules.ID](customerCarts), carts...), now, deleteUnsold)
}

// EraseGuests implements [checkout.Erasures].
func (l *Ledger) EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error {
	if l.notCreated() {
		return nil
	}
	return l.erase(ctx, carts, now, deleteUnsold)
}

func (l *Ledger) erase(ctx context.Context, carts []rules.ID, now time.Time, policy unsoldPolicy) error {
	args := Args{"carts": list(carts), "now": millis(now)}
	var t Transaction
	t.add(args, `INSERT INTO cartd_ledger_carts (cart, touched_at, erased, erased_at)
		SELECT DISTINCT value, @now, TRUE, CURRENT_TIMESTAMP FROM @carts WHERE TRUE ORDER BY value
		ON CONFLICT (cart) DO UPDATE SET erased = TRUE, erased_at = CURRENT_TIMESTAMP, `+touch)
	t.addErasure(list(carts), policy)
	if err := l.runConfirmed(ctx, t); err != nil {
		return err
	}
	l.retained.addErasures(carts...)
	return nil
}

// Known returns the subset of carts that have a checkout or an outbox event and are not erased.
func (l *Ledger) Known(ctx context.Context, carts []rules.ID) ([]rules.ID, error) {
	if l.notCreated() {
		return nil, nil
	}
	rows, err := l.run(ctx, Args{"carts": list(carts)}, `SELECT cart FROM cartd_ledger_checkouts WHERE cart IN @carts
		UNION SELECT cart FROM cartd_ledger_outbox WHERE cart IN @carts
		EXCEPT SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts AND erased`)
	return asIDs[rules.ID](rows), err
}

// Attribute assigns the checkouts and abandoned-cart events of guest carts to a customer.
func (l *Ledger) Attribute(ctx context.Context, customer string, guests []rules.ID) error {
	const unattributed = " WHERE cart IN @carts AND customer IS NULL AND NOT " + ofErased
	_, err := l.run(ctx, Args{"customer": customer, "carts": list(guests)},
		"SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts ORDER BY cart FOR UPDATE",
		"SELECT id FROM cartd_ledger_checkouts"+unattributed+" ORDER BY id FOR UPDATE",
		"UPDATE cartd_ledger_checkouts SET customer = @customer"+unattributed+
			" AND (SELECT count(*) FROM cartd_ledger_carts AS erasure WHERE erasure.cart = cartd_ledger_checkouts.id) = 0",
		"UPDATE cartd_ledger_outbox SET customer = @customer"+unattributed+" AND body IS NOT NULL")
	return err
}

// erasureGrace postpones the events of an erasure's cancellations. An event has the checkout as it is when it is sent, and the
// personal data is removed only in a later step.
const erasureGrace = time.Minute

// CancelUnpaid implements [checkout.Erasures].
func (l *Ledger) CancelUnpaid(ctx context.Context, ids []checkout.ID, now time.Time) (heads []checkout.Head, _ error) {
	const (
		unpaid    = "id IN @ids AND " + unindexedState + " IN ('open', 'expired') AND NOT (" + isBeingPaid + ")"
		cancelled = "SELECT id FROM cartd_ledger_checkouts WHERE id IN @ids AND " + unindexedState + " = 'cancelled'"
	)
	args := withLapses(Args{"ids": list(ids), "now": millis(now), "later": millis(now.Add(erasureGrace))}, now)

	var t Transaction
	t.add(args, lockCheckouts)
	l.addChange(&t, args, checkout.Cancelled, unpaid)
	t.add(args,
		"UPDATE cartd_ledger_outbox SET due_at = @later WHERE subject IN @ids AND type = 'checkout.cancelled' AND occurred_at = @now",
		"DELETE FROM cartd_ledger_reservations WHERE checkout IN ("+cancelled+")")
	t.addHoldRelease(ids...)
	found := t.add(args, selectRows+"WHERE id IN @ids")
	if err := l.db.Run(ctx, t); err != nil {
		return nil, err
	}

	for _, row := range asRows(found.Rows) {
		l.retained.addCheckout(row)
		l.noteChange(row.Head, now)
		heads = append(heads, row.Head)
	}
	return heads, nil
}

// The erasure of a single checkout is recorded as that of a cart with the checkout's id. Backups, joins, failovers and
// purges then treat both alike.

// replaceGoods also assigns personal, whose trigger has SQLite scrub the file.
const replaceGoods = "UPDATE cartd_ledger_offers SET goods = @goods, personal = personal WHERE id = @id AND goods <> @goods"

// EraseCheckouts implements [checkout.Erasures].
func (l *Ledger) EraseCheckouts(ctx context.Context, ids []checkout.ID, now time.Time) error {
	asCarts := make([]rules.ID, len(ids))
	for i, id := range ids {
		asCarts[i] = rules.ID(id)
	}
	return l.erase(ctx, asCarts, now, keepUnsold)
}

// EraseOptions implements [checkout.Erasures].
func (l *Ledger) EraseOptions(ctx context.Context, rows ...checkout.Row) error {
	ids := make([]checkout.ID, len(rows))
	for i, row := range rows {
		ids[i] = row.ID
	}

	var t Transaction
	// Other erasures take the same locks before they update several offers.
	t.add(Args{"ids": list(ids)}, "SELECT id FROM cartd_ledger_checkouts WHERE id IN @ids ORDER BY id FOR UPDATE")
	for _, row := range rows {
		t.add(Args{"id": row.ID[:], "goods": row.Goods}, replaceGoods)
	}
	if err := l.runConfirmed(ctx, t); err != nil {
		return err
	}

	for _, row := range rows {
		l.retained.updateGoods(row.ID, row.Goods)
	}
	return nil
}

// EraseAbandoned implements [checkout.Erasures].
func (l *Ledger) EraseAbandoned(ctx context.Context, cart rules.ID) (bool, error) {
	if l.notCreated() {
		return false, nil
	}
	rows, err := l.run(ctx, Args{"cart": cart[:]},
		"DELETE FROM cartd_ledger_outbox WHERE cart = @cart AND body IS NOT NULL AND customer IS NULL RETURNING cart")
	return len(rows) > 0, err
}

// AnyErased implements [checkout.Erasures].
func (l *Ledger) AnyErased(ctx context.Context, carts []rules.ID) (bool, error) {
	if l.notCreated() {
		return false, nil
	}
	rows, err := l.run(ctx, Args{"carts": list(carts)}, erasedAmong)
	return len(rows) > 0, err
}
