package sqlledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"cartd/cart/checkout"
)

const (
	isOverdue    = unindexedState + " = 'open' AND expires_at <= @now"
	whereOverdue = "WHERE state = 'open' AND expires_at <= @now ORDER BY expires_at LIMIT "
)

// Due returns the uncleared sales, whether any checkout is overdue, and whether any watch is due.
func (l *Ledger) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	args := Args{"now": millis(now), "after": after[:], "limit": int64(limit)}
	// The limit is a subquery, so that one cached plan serves all calls.
	rows, err := l.run(ctx, args, `SELECT id, 'uncleared' FROM
		(SELECT id FROM cartd_ledger_uncleared WHERE id > @after ORDER BY id LIMIT (SELECT @limit)) AS uncleared
		UNION ALL SELECT NULL, 'expiry' WHERE (SELECT min(expires_at) FROM cartd_ledger_checkouts WHERE state = 'open') <= @now
		UNION ALL SELECT NULL, 'watches' WHERE `+selectNextCheck+" <= @now ORDER BY 1")
	var due checkout.Due
	for _, r := range rows {
		switch r[1] {
		case "expiry":
			due.Expiry = true
		case "watches":
			due.Watches = true
		default:
			due.Uncleared = append(due.Uncleared, asID(r[0]))
		}
	}
	return due, err
}

const deleteUncleared = "DELETE FROM cartd_ledger_uncleared WHERE id IN @ids"

// MarkCleared records that the carts of the given checkouts were cleared.
func (l *Ledger) MarkCleared(ctx context.Context, ids []checkout.ID) error {
	_, err := l.run(ctx, Args{"ids": list(ids)}, deleteUncleared)
	return err
}

const lockCheckouts = "SELECT id FROM cartd_ledger_checkouts WHERE id IN @ids ORDER BY id FOR UPDATE"

// Expire marks overdue checkouts as expired. It writes no event for a checkout that another sale has made impossible to
// complete, because that shopper has bought.
func (l *Ledger) Expire(ctx context.Context, now time.Time, limit int) (int, error) {
	args := Args{"now": millis(now), "limit": int64(limit)}
	reading := checkout.WithPriority(ctx, checkout.PriorityReport) // offers can be large
	overdue, err := l.run(reading, args, selectRows+whereOverdue+"@limit")
	if len(overdue) == 0 {
		return 0, err
	}
	ids := asIDs[checkout.ID](overdue)
	soldBy, err := l.SoldBy(reading, asRows(overdue))
	if err != nil {
		return 0, err
	}
	payable := slices.DeleteFunc(slices.Clone(ids), func(id checkout.ID) bool { return soldBy[id] != checkout.ID{} })
	args["ids"], args["payable"] = list(ids), list(payable)
	var t Transaction
	t.add(args, lockCheckouts)
	// A checkout may have been closed or extended since it was read.
	l.addEvent(&t, args, Expired, "id IN @payable AND "+isOverdue)
	expired := t.add(args,
		"UPDATE cartd_ledger_checkouts SET state = 'expired', digest = NULL WHERE id IN @ids AND "+isOverdue+" RETURNING id")
	if err := l.db.Run(ctx, t); err != nil {
		return 0, err
	}
	return len(expired.Rows), nil
}

// ClearAgain queues the sales that claimed any of the entries, so that the nodes clear their carts again. A restore
// calls it with the entries of restored carts, which may be older than these sales. It returns how many sales it
// queued.
func (l *Ledger) ClearAgain(ctx context.Context, entries []checkout.Key) (int, error) {
	rows, err := l.run(ctx, Args{"entries": list(entries)}, `INSERT INTO cartd_ledger_uncleared (id, sold_at)
		SELECT checkout, max(sold_at) FROM cartd_ledger_sold WHERE entry IN @entries GROUP BY checkout ON CONFLICT DO NOTHING RETURNING id`)
	return len(rows), err
}

// purges lists, for the tables that are not purged by checkout id, the condition that selects rows old enough to
// delete.
var purges = []struct{ table, key, old string }{
	{"cartd_ledger_carts", "cart", "touched_at < @before ORDER BY touched_at"},
	{"cartd_ledger_openings", "opening", "opened_at < @window ORDER BY opened_at"},
	{"cartd_ledger_turns", "cart, turn", `sold_at < @before AND (
		(SELECT count(*) FROM cartd_ledger_checkouts AS c WHERE c.cart = cartd_ledger_turns.cart) = 0 OR
		(SELECT max(t.turn) FROM cartd_ledger_turns AS t WHERE t.cart = cartd_ledger_turns.cart) > turn) ORDER BY sold_at`},
	{"cartd_ledger_sold", "entry", "sold_at < @before ORDER BY sold_at"},
	{"cartd_ledger_outbox", "subject, type", "occurred_at < @before"},
	{"cartd_ledger_payments", "checkout", "started_at < @before AND " + checkoutIsGone + " ORDER BY started_at"},
	{"cartd_ledger_attempts", "checkout, attempt", `started_at < @before AND
		(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_attempts.checkout) = 0 ORDER BY started_at`},
	{watchesTable, "checkout, attempt", "started_at < @before AND " + isOrphan + " ORDER BY started_at"},
	{processingTable, "checkout, attempt", hasNoLiveWatch},
	{mergesTable, "id", isObsoleteMerge + " ORDER BY merged_at"},
	{"cartd_ledger_reservations", "claim, checkout", "NOT (" + binding + ")"},
}

// Purge deletes up to limit expired rows of each kind, and reports whether more may remain. The last call of a series
// also completes the deferred erasures that no longer have to wait. Before that, it indexes the email addresses of the
// checkouts that older releases wrote.
func (l *Ledger) Purge(ctx context.Context, now time.Time, limit int) (more bool, err error) {
	args := Args{"before": millis(now.Add(-checkout.Retention)), "window": millis(now.Add(-checkout.KeyWindow)), "limit": int64(limit)}
	args = withLapses(args, now)
	old, err := l.run(ctx, args, `SELECT id FROM cartd_ledger_checkouts WHERE created_at < @before AND coalesce(completed_at, 0) < @before
		ORDER BY created_at LIMIT @limit`)
	if err != nil {
		return false, err
	}
	args["ids"] = list(asIDs[checkout.ID](old))
	var t Transaction
	t.add(args, lockCheckouts, "DELETE FROM cartd_ledger_checkouts WHERE id IN @ids", "DELETE FROM cartd_ledger_offers WHERE id IN @ids",
		"DELETE FROM cartd_ledger_outbox WHERE subject IN @ids", deleteUncleared)

	// The other tables wait for the last batch of checkouts. A search for rows whose checkout is gone would otherwise read
	// the whole backlog in each batch.
	if len(old) >= limit {
		err := l.db.Run(ctx, t)
		return err == nil, err
	}

	for _, p := range purges {
		t.add(args, fmt.Sprintf(`WITH aged AS (SELECT %[2]s FROM %[1]s WHERE %[3]s LIMIT @limit FOR UPDATE SKIP LOCKED)
			DELETE FROM %[1]s WHERE (%[2]s) IN (SELECT %[2]s FROM aged) RETURNING 1`, p.table, p.key, p.old))
	}
	if err := l.db.Run(ctx, t); err != nil {
		return false, err
	}
	if slices.ContainsFunc(t, func(s *Statement) bool { return len(s.Rows) >= limit }) {
		return true, nil
	}
	if more, err := l.purgeHolds(ctx, limit); more || err != nil {
		return more, err
	}
	if more, err := l.hashEmails(ctx, min(limit, pageSize)); more || err != nil {
		return more, err
	}
	return false, l.retryDeferred(ctx, now)
}

// Searched returns the time up to which a region has searched for abandoned carts.
func (l *Ledger) Searched(ctx context.Context, region string) (time.Time, error) {
	rows, err := l.run(ctx, Args{"region": region}, "SELECT nullif(through, 0) FROM cartd_ledger_searches WHERE region = @region")
	if len(rows) == 0 {
		return time.Time{}, err
	}
	return asTime(rows[0][0]), nil
}

const (
	advanceSearch = "INSERT INTO cartd_ledger_searches (region, through) VALUES (@region, @through) " + keepLater
	keepLater     = "ON CONFLICT (region) DO UPDATE SET through = @through WHERE cartd_ledger_searches.through < @through"
)

// Abandon records carts as abandoned and advances the region's search. It returns how many carts it recorded.
func (l *Ledger) Abandon(ctx context.Context, s checkout.Search) (noted int, err error) {
	const ifUnreported = "WHERE cart = @cart AND NOT erased AND NOT " + isDeferred + " AND (abandoned_at IS NULL OR abandoned_at < @updated)"
	byCart := func(a, b checkout.AbandonedCart) int { return bytes.Compare(a.Cart[:], b.Cart[:]) }
	var t Transaction
	for _, c := range slices.SortedFunc(slices.Values(s.Found), byCart) {
		// The id is deterministic, so that an event written again after a failover keeps its id.
		subject := sha256.Sum256(binary.AppendVarint(c.Cart[:], millis(c.UpdatedAt)))
		args := Args{
			"subject": subject[:len(checkout.ID{})], "type": string(Abandoned), "cart": c.Cart[:], "customer": c.Customer,
			"body": c.Body, "updated": millis(c.UpdatedAt), "now": millis(s.Now),
		}
		t.add(args, lockCart)
		if l.webhooks {
			t.add(args, `INSERT INTO cartd_ledger_outbox (subject, type, cart, customer, body, occurred_at, due_at)
				SELECT @subject, @type, cart, nullif(@customer, ''), @body, @now, @now FROM cartd_ledger_carts `+ifUnreported+" ON CONFLICT DO NOTHING")
		}
		t.add(args, "UPDATE cartd_ledger_carts SET abandoned_at = @now "+ifUnreported+" RETURNING cart")
	}
	t.add(Args{"region": s.Region, "through": millis(s.Through)}, advanceSearch)
	if err := l.db.Run(ctx, t); err != nil {
		return 0, err
	}
	for _, statement := range t {
		noted += len(statement.Rows)
	}
	return noted, nil
}
