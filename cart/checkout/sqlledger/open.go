package sqlledger

import (
	"context"
	"slices"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

const (
	lockCart = `INSERT INTO cartd_ledger_carts (cart, touched_at) VALUES (@cart, @now) ON CONFLICT (cart) DO UPDATE SET ` + touch
	touch    = `touched_at = CASE WHEN cartd_ledger_carts.touched_at > @now THEN cartd_ledger_carts.touched_at ELSE @now END`

	selectErased = "SELECT cart FROM cartd_ledger_carts WHERE cart = @cart AND erased"
	selectMarker = "SELECT cart FROM cartd_ledger_carts WHERE cart = @marker AND erased"

	openingTables = " FROM cartd_ledger_checkouts JOIN cartd_ledger_openings ON checkout = id WHERE opening = @key AND opened_at > @window"
	selectOpening = "SELECT created, " + rowColumns + openingTables
	keyIsNew      = "NOT EXISTS (SELECT 1" + openingTables + ")"

	// The caller must append a WHERE clause to these two statements.
	insertCheckout = `INSERT INTO cartd_ledger_checkouts (id, cart, customer, state, order_id, digest, created_at, expires_at, completed_at)
		SELECT @id, @cart, nullif(@customer, ''), @state, nullif(@order, ''), @digest, @created, @expires, nullif(@completed, 0) `
	insertOffer = "INSERT INTO cartd_ledger_offers (id, goods, personal) SELECT @id, @goods, @personal "
)

// Survey reads the earlier opening, competing sales and next sale numbers that are needed to open a checkout.
func (l *Ledger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	args := Args{"key": optional(q.Key), "window": millis(q.Now.Add(-checkout.KeyWindow)), "entries": list(q.Keys), "carts": list(q.Carts)}
	var t Transaction
	earlier := t.addReplay(q.Key, args)
	turns := t.add(args, "SELECT value, (SELECT max(turn) + 1 FROM cartd_ledger_turns WHERE cart = value) FROM @carts")
	sales := t.add(args, "SELECT DISTINCT (SELECT checkout FROM cartd_ledger_sold WHERE entry = value) FROM @entries")
	if err := l.db.Run(checkout.WithPriority(ctx, checkout.PriorityOpening), t); err != nil {
		return checkout.Findings{}, err
	}
	next := make(map[rules.ID]int64)
	for _, r := range turns.Rows {
		next[asID(r[0])] = as[int64](r[1])
	}
	var f checkout.Findings
	for _, id := range q.Carts {
		f.Turns = append(f.Turns, checkout.Turn{Cart: id, Number: next[id]})
	}
	sold := slices.DeleteFunc(sales.Rows, func(r []any) bool { return r[0] == nil })
	if len(sold) == 0 && len(earlier.Rows) == 0 {
		return f, nil // no confirmation is needed, because the opening's commit confirms the sale numbers
	}
	t = nil
	earlier = t.addReplay(q.Key, args)
	sales = t.add(Args{"ids": list(asIDs[checkout.ID](sold))}, selectRows+"WHERE id IN @ids AND state = 'completed'")
	if err := l.runConfirmed(ctx, t); err != nil {
		return checkout.Findings{}, err
	}
	f.Earlier, f.Sales = asReplay(earlier.Rows), asRows(sales.Rows)
	return f, nil
}

// addReplay adds the statement that finds the earlier opening with an idempotency key. For a zero key it returns a
// statement without rows.
func (t *Transaction) addReplay(key checkout.Hash, args Args) *Statement {
	if key == (checkout.Hash{}) {
		return new(Statement)
	}
	return t.add(args, selectOpening)
}

func asReplay(rows [][]any) *checkout.Inserted {
	if len(rows) == 0 {
		return nil
	}
	return &checkout.Inserted{Row: asRow(rows[0][1:]), Created: asBool(rows[0][0]), Replayed: true}
}

// Insert opens a checkout, or returns the existing one if the idempotency key is known or the same offer is open. In the
// latter case, a checkout with less than half of the new one's lifetime left gets its expiry time, unless a payment is
// pending.
func (l *Ledger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	const (
		same    = "(SELECT id FROM cartd_ledger_checkouts WHERE digest = @digest)"
		overdue = "id = " + same + " AND expires_at <= @now"
		offered = "WHERE id = coalesce(" + same + ", @id)"

		// A payment that is about to start must have time to finish. A pending one must not block the cart for longer.
		extend = "UPDATE cartd_ledger_checkouts SET expires_at = @expires WHERE digest = @digest AND expires_at < @halfway AND " +
			keyIsNew + " AND NOT " + hasUnfailedAttempt
		cartExists = "NOT EXISTS (" + selectErased + ") AND NOT EXISTS (" + selectMarker + ") AND NOT " + isDeferred
	)
	now := o.Row.CreatedAt
	args := rowArgs(o.Row, o.Digest)
	args["now"], args["key"], args["window"] = millis(now), optional(o.Key), millis(now.Add(-checkout.KeyWindow))
	args["marker"] = optional(checkout.Hash(o.Marker))
	args["halfway"] = millis(now.Add(o.Row.ExpiresAt.Sub(now) / 2))

	var t Transaction
	t.add(args, lockCart, "SELECT id FROM cartd_ledger_checkouts WHERE digest = @digest FOR UPDATE")
	earlier := t.addReplay(o.Key, args)
	l.addChange(&t, args, checkout.Expired, overdue)
	t.add(args, extend, insertCheckout+"WHERE "+keyIsNew+" AND "+cartExists+" ON CONFLICT DO NOTHING")
	l.addEvent(&t, args, Opened, "id = @id AND NOT EXISTS (SELECT 1 FROM cartd_ledger_offers WHERE id = @id)")
	t.add(args, insertOffer+"WHERE EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id) ON CONFLICT DO NOTHING")
	if o.Key != (checkout.Hash{}) {
		t.add(args, `INSERT INTO cartd_ledger_openings (opening, checkout, created, opened_at)
			SELECT @key, id, id = @id, @now FROM cartd_ledger_checkouts `+offered+" AND "+keyIsNew+`
			ON CONFLICT (opening) DO UPDATE SET checkout = excluded.checkout, created = excluded.created, opened_at = @now`)
	}
	found := t.add(args, selectRows+offered)
	if err := l.db.Run(ctx, t); err != nil {
		return checkout.Inserted{}, err
	}
	if replay := asReplay(earlier.Rows); replay != nil {
		return *replay, nil
	}
	if len(found.Rows) == 0 {
		return checkout.Inserted{}, checkout.ErrErased
	}
	row := asRow(found.Rows[0])
	l.noteChange(checkout.Head{}, now)
	return checkout.Inserted{Row: row, Created: row.ID == o.Row.ID}, nil
}
