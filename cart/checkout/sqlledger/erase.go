package sqlledger

import (
	"context"
	"time"

	"cartd/cart"
)

const (
	ofErased       = "cart IN (SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts AND erased)"
	erasedIDs      = "SELECT id FROM cartd_ledger_checkouts WHERE " + ofErased
	unsoldOfErased = erasedIDs + " AND state <> 'completed'"
)

// forget leaves only the sales of those of @carts that are marked as erased, and nothing personal in them.
var forget = []string{
	erasedIDs + " ORDER BY id FOR UPDATE",
	"DELETE FROM cartd_ledger_outbox WHERE " + ofErased + " AND subject NOT IN (" + erasedIDs + " AND state = 'completed')",
	"DELETE FROM cartd_ledger_offers WHERE id IN (" + unsoldOfErased + ")",
	"DELETE FROM cartd_ledger_checkouts WHERE id IN (" + unsoldOfErased + ")",
	"UPDATE cartd_ledger_offers SET personal = NULL WHERE personal IS NOT NULL AND id IN (" + erasedIDs + ")",
	"UPDATE cartd_ledger_checkouts SET customer = NULL WHERE customer IS NOT NULL AND " + ofErased,
}

// Erase takes out what is known of a customer and of carts. All carts that the ledger knows as hers count as erased from then on,
// so that neither a restore nor a failover brings her back.
func (l *Ledger) Erase(ctx context.Context, customer string, carts []cart.ID, now time.Time) error {
	if l.neverMade() {
		return nil
	}
	if customer != "" {
		hers, err := l.run(ctx, Args{"customer": customer},
			"SELECT cart FROM cartd_ledger_checkouts WHERE customer = @customer UNION SELECT cart FROM cartd_ledger_outbox WHERE customer = @customer")
		if err != nil {
			return err
		}
		carts = append(asIDs[cart.ID](hers), carts...)
	}
	args := Args{"carts": list(carts), "now": millis(now)}
	var t Transaction
	t.add(args, `INSERT INTO cartd_ledger_carts (cart, touched_at, erased, erased_at)
		SELECT DISTINCT value, @now, TRUE, CURRENT_TIMESTAMP FROM @carts WHERE TRUE ORDER BY value
		ON CONFLICT (cart) DO UPDATE SET erased = TRUE, erased_at = CURRENT_TIMESTAMP, `+touch)
	t.add(args, forget...)
	if err := l.db.Run(ctx, t); err != nil {
		return err
	}
	l.retained.addErasures(carts...)
	return nil
}

// Known returns those of some carts that an erasure has yet to take something of.
func (l *Ledger) Known(ctx context.Context, carts []cart.ID) ([]cart.ID, error) {
	if l.neverMade() {
		return nil, nil
	}
	rows, err := l.run(ctx, Args{"carts": list(carts)}, `SELECT cart FROM cartd_ledger_checkouts WHERE cart IN @carts
		UNION SELECT cart FROM cartd_ledger_outbox WHERE cart IN @carts
		EXCEPT SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts AND erased`)
	return asIDs[cart.ID](rows), err
}

// Attribute makes what is known of guests' carts a customer's.
func (l *Ledger) Attribute(ctx context.Context, customer string, guests []cart.ID) error {
	const nobodys = " WHERE cart IN @carts AND customer IS NULL AND NOT " + ofErased
	_, err := l.run(ctx, Args{"customer": customer, "carts": list(guests)},
		"SELECT cart FROM cartd_ledger_carts WHERE cart IN @carts ORDER BY cart FOR UPDATE",
		"SELECT id FROM cartd_ledger_checkouts"+nobodys+" ORDER BY id FOR UPDATE",
		"UPDATE cartd_ledger_checkouts SET customer = @customer"+nobodys,
		"UPDATE cartd_ledger_outbox SET customer = @customer"+nobodys+" AND body IS NOT NULL")
	return err
}
