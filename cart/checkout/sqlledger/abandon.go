package sqlledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"cartd/cart/checkout"
)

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
