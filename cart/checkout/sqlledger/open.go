package sqlledger

import (
	"context"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

const (
	insertCart = "INSERT INTO cartd_ledger_carts (cart, touched_at) "
	orTouch    = " ON CONFLICT (cart) DO UPDATE SET " + touch
	lockCart   = insertCart + "VALUES (@cart, @now)" + orTouch
	touch      = `touched_at = CASE WHEN cartd_ledger_carts.touched_at > @now THEN cartd_ledger_carts.touched_at ELSE @now END`

	selectErased = "SELECT cart FROM cartd_ledger_carts WHERE cart = @cart AND erased"
	selectMarker = "SELECT cart FROM cartd_ledger_carts WHERE cart = @marker AND erased"

	insertOpening = "INSERT INTO cartd_ledger_openings (opening, checkout, created, opened_at) "
	ofOpening     = " FROM cartd_ledger_checkouts WHERE id = " +
		"(SELECT CASE WHEN opened_at > @window THEN checkout END FROM cartd_ledger_openings WHERE opening = @key)"
	selectOpening = "SELECT (SELECT created FROM cartd_ledger_openings WHERE opening = @key), " + rowColumns + ofOpening
	keyIsNew      = "NOT EXISTS (SELECT 1" + ofOpening + ")"

	cartExists = "NOT EXISTS (" + selectErased + ") AND NOT EXISTS (" + selectMarker + ") AND NOT " + isDeferred
	mayOpen    = keyIsNew + " AND " + cartExists
	thisIfOpen = "WHERE id = @id AND " + unindexedState + " = 'open'"

	// The caller must append a WHERE clause to these two statements.
	insertCheckout = `INSERT INTO cartd_ledger_checkouts (id, cart, customer, state, order_id, digest, created_at, expires_at, completed_at)
		SELECT @id, @cart, nullif(@customer, ''), @state, nullif(@order, ''), @digest, @created, @expires, nullif(@completed, 0) `
	insertOffer = "INSERT INTO cartd_ledger_offers (id, goods, personal) SELECT @id, @goods, @personal "
)

// Survey reads the earlier opening, competing sales and next sale numbers that are needed to open a checkout.
func (l *Ledger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	args := Args{"key": optional(q.Key), "window": millis(q.Now.Add(-checkout.KeyWindow)), "entries": list(q.Keys), "carts": list(q.Carts)}
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityOpening), args,
		`SELECT 'turn', value, (SELECT max(turn) + 1 FROM cartd_ledger_turns WHERE cart = value) FROM @carts
		UNION ALL SELECT 'sale', checkout, 0 FROM cartd_ledger_sold WHERE entry IN @entries
		UNION ALL SELECT 'opening', checkout, 0 FROM cartd_ledger_openings WHERE opening = @key`)
	if err != nil {
		return checkout.Findings{}, err
	}
	next := make(map[rules.ID]int64)
	var sold []checkout.ID
	var keyIsKnown bool
	for _, r := range rows {
		switch r[0] {
		case "turn":
			next[asID(r[1])] = as[int64](r[2])
		case "sale":
			sold = append(sold, asID(r[1]))
		case "opening":
			keyIsKnown = true
		}
	}
	var f checkout.Findings
	for _, id := range q.Carts {
		f.Turns = append(f.Turns, checkout.Turn{Cart: id, Number: next[id]})
	}
	if len(sold) == 0 && !keyIsKnown {
		return f, nil // no confirmation is needed, because the opening's commit confirms the sale numbers
	}
	var t Transaction
	earlier := t.addReplay(q.Key, args)
	sales := t.add(Args{"ids": list(sold)}, selectRows+"WHERE id IN @ids AND state = 'completed'")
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
	// The statements below would change nothing for a latecomer, but the check alone is much cheaper.
	if l.soldOut.hasAny(o.Holds) {
		if err := l.CheckHolds(ctx, o.Holds, o.Carts); err != nil {
			return checkout.Inserted{}, err
		}
	}

	now := o.Row.CreatedAt
	args := rowArgs(o.Row, o.Digest)
	args["now"], args["key"], args["window"] = millis(now), optional(o.Key), millis(now.Add(-checkout.KeyWindow))
	args["marker"] = optional(checkout.Hash(o.Marker))
	args["halfway"] = millis(now.Add(o.Row.ExpiresAt.Sub(now) / 2))

	// Most openings are the first of their offer, and need only half of the statements of reopen.
	var t Transaction
	checkHolds := l.addHoldCheck(ctx, &t, o.Holds, o.Carts)
	inserted := l.addFirstOpening(&t, args, o)
	if err := l.db.Run(ctx, t); err != nil {
		return checkout.Inserted{}, err
	}
	if !inserted.yielded() {
		if err := checkHolds(); err != nil {
			return checkout.Inserted{}, err
		}
		return l.reopen(ctx, o, args)
	}
	l.noteChange(checkout.Head{}, now)
	row := checkout.Row{Head: asHead(inserted.Rows[0]), Goods: o.Row.Goods, Personal: o.Row.Personal}
	return checkout.Inserted{Row: row, Created: true}, nil
}

// addFirstOpening adds the statements that lock the cart and insert o. They neither write nor lock a row unless holdsFit is true.
func (l *Ledger) addFirstOpening(t *Transaction, args Args, o checkout.Opening) (inserted *Statement) {
	if len(o.Holds) == 0 {
		t.add(args, lockCart)
		return l.addOpening(t, args, o.Key, mayOpen, thisIfOpen)
	}

	// A counter can change between two statements, so only the first looks at the holds. It tells the others with a row that no
	// other transaction sees. Rejecting the request with an error would cost a round trip, and a log entry for each latecomer.
	const (
		thisPass = " FROM cartd_ledger_openings WHERE opening = @pass"
		admitted = "EXISTS (SELECT 1" + thisPass + ")"
	)
	pass := rules.NewID()
	args["pass"] = pass[:]
	t.add(args,
		insertOpening+"SELECT @pass, @id, FALSE, @now WHERE "+l.holdsFit(args, o.Holds),
		insertCart+"SELECT @cart, @now WHERE "+admitted+orTouch)
	inserted = l.addOpening(t, args, o.Key, admitted+" AND "+mayOpen, thisIfOpen)
	t.add(args, "DELETE"+thisPass)
	return inserted
}

// addOpening adds the statements that insert a checkout if the SQL condition allowed is true, and its offer is not open yet.
// They bind a new key to the checkout that the WHERE clause offered selects. The returned statement yields the headColumns
// of an inserted checkout. If allowed is true, the transaction must already have locked the cart.
func (l *Ledger) addOpening(t *Transaction, args Args, key checkout.Hash, allowed, offered string) (inserted *Statement) {
	inserted = t.add(args, insertCheckout+"WHERE "+allowed+" ON CONFLICT DO NOTHING RETURNING "+headColumns)
	l.addEvent(t, args, Opened, "id = @id AND NOT EXISTS (SELECT 1 FROM cartd_ledger_offers WHERE id = @id)")
	t.add(args, insertOffer+"WHERE EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id) ON CONFLICT DO NOTHING")
	if key != (checkout.Hash{}) {
		t.add(args, insertOpening+`SELECT @key, id, id = @id, @now FROM cartd_ledger_checkouts `+offered+" AND "+keyIsNew+`
			ON CONFLICT (opening) DO UPDATE SET checkout = excluded.checkout, created = excluded.created, opened_at = @now`)
	}
	return inserted
}

// reopen is Insert for an opening that may have a predecessor with the same key or offer.
func (l *Ledger) reopen(ctx context.Context, o checkout.Opening, args Args) (checkout.Inserted, error) {
	const (
		same    = "(SELECT id FROM cartd_ledger_checkouts WHERE digest = @digest)"
		overdue = "id = " + same + " AND expires_at <= @now"
		offered = "WHERE id = coalesce(" + same + ", @id)"

		// A payment that is about to start must have time to finish. A pending one must not block the cart for longer.
		extend = "UPDATE cartd_ledger_checkouts SET expires_at = @expires WHERE digest = @digest AND expires_at < @halfway AND " +
			keyIsNew + " AND NOT " + hasUnfailedAttempt
	)
	var t Transaction
	t.add(args, lockCart, "SELECT id FROM cartd_ledger_checkouts WHERE digest = @digest FOR UPDATE")
	earlier := t.addReplay(o.Key, args)
	l.addChange(&t, args, checkout.Expired, overdue)
	t.add(args, extend)
	l.addOpening(&t, args, o.Key, mayOpen, offered)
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
	l.noteChange(checkout.Head{}, o.Row.CreatedAt)
	return checkout.Inserted{Row: row, Created: row.ID == o.Row.ID}, nil
}
