package sqlledger

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/cart/checkout"
)

const selectOverdue = "SELECT id FROM cartd_ledger_checkouts WHERE state = 'open' AND expires_at <= @now ORDER BY expires_at LIMIT "

// Due tells what there is to do.
func (l *Ledger) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	args := Args{"now": millis(now), "after": after[:], "limit": int64(limit)}
	var t Transaction
	uncleared := t.add(args, "SELECT id FROM cartd_ledger_uncleared WHERE id > @after ORDER BY id LIMIT @limit")
	overdue := t.add(args, selectOverdue+"1")
	if err := l.db.Run(ctx, t); err != nil {
		return checkout.Due{}, err
	}
	return checkout.Due{Uncleared: asIDs[checkout.ID](uncleared.Rows), Expiry: len(overdue.Rows) > 0}, nil
}

const deleteUncleared = "DELETE FROM cartd_ledger_uncleared WHERE id IN @ids"

// MarkCleared notes that the carts of checkouts were cleared.
func (l *Ledger) MarkCleared(ctx context.Context, ids []checkout.ID) error {
	_, err := l.run(ctx, Args{"ids": list(ids)}, deleteUncleared)
	return err
}

const lockCheckouts = "SELECT id FROM cartd_ledger_checkouts WHERE id IN @ids ORDER BY id FOR UPDATE"

// Expire lets checkouts expire whose time is over.
func (l *Ledger) Expire(ctx context.Context, now time.Time, limit int) (int, error) {
	args := Args{"now": millis(now), "limit": int64(limit)}
	overdue, err := l.run(ctx, args, selectOverdue+"@limit")
	if len(overdue) == 0 {
		return 0, err
	}
	args["ids"] = list(asIDs[checkout.ID](overdue))
	var t Transaction
	t.add(args, lockCheckouts)
	expired := l.addChange(&t, args, checkout.Expired, "id IN @ids AND state = 'open'")
	if err := l.db.Run(ctx, t); err != nil {
		return 0, err
	}
	return len(expired.Rows), nil
}

// purges say which rows have had their time, checkouts apart.
var purges = []struct{ table, key, old string }{
	{"cartd_ledger_carts", "cart", "touched_at < @before ORDER BY touched_at"},
	{"cartd_ledger_openings", "opening", "opened_at < @window ORDER BY opened_at"},
	{"cartd_ledger_turns", "cart, turn", `sold_at < @before AND (
		(SELECT count(*) FROM cartd_ledger_checkouts AS c WHERE c.cart = cartd_ledger_turns.cart) = 0 OR
		(SELECT max(t.turn) FROM cartd_ledger_turns AS t WHERE t.cart = cartd_ledger_turns.cart) > turn) ORDER BY sold_at`},
	{"cartd_ledger_sold", "entry", "sold_at < @before ORDER BY sold_at"},
	{"cartd_ledger_outbox", "subject, type", "occurred_at < @before"},
}

// Purge deletes what is too old to matter.
func (l *Ledger) Purge(ctx context.Context, now time.Time, limit int) (more bool, err error) {
	args := Args{"before": millis(now.Add(-checkout.Retention)), "window": millis(now.Add(-checkout.KeyWindow)), "limit": int64(limit)}
	old, err := l.run(ctx, args, `SELECT id FROM cartd_ledger_checkouts WHERE created_at < @before AND coalesce(completed_at, 0) < @before
		ORDER BY created_at LIMIT @limit`)
	if err != nil {
		return false, err
	}
	args["ids"] = list(asIDs[checkout.ID](old))
	var t Transaction
	t.add(args, lockCheckouts, "DELETE FROM cartd_ledger_checkouts WHERE id IN @ids", "DELETE FROM cartd_ledger_offers WHERE id IN @ids",
		"DELETE FROM cartd_ledger_outbox WHERE subject IN @ids", deleteUncleared)
	for _, p := range purges {
		t.add(args, fmt.Sprintf(`WITH aged AS (SELECT %[2]s FROM %[1]s WHERE %[3]s LIMIT @limit FOR UPDATE SKIP LOCKED)
			DELETE FROM %[1]s WHERE (%[2]s) IN (SELECT %[2]s FROM aged) RETURNING 1`, p.table, p.key, p.old))
	}
	if err := l.db.Run(ctx, t); err != nil {
		return false, err
	}
	return slices.ContainsFunc(t, func(s *Statement) bool { return len(s.Rows) >= limit }), nil
}
