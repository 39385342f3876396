package sqlledger

import (
	"context"

	"cartd/cart/checkout"
	"cartd/cart/hold"
)

// A join unites the rows of cartd_ledger_holds, and checks no limits: both ledgers have made their promises. It never copies
// a counter, which would count the common rows twice.

// addCounterLocks adds a statement that locks the counters of the given keys, in order. It creates those that are missing.
func (t *Transaction) addCounterLocks(keys []hold.Hash) {
	t.add(Args{"keys": list(keys)}, `INSERT INTO cartd_ledger_hold_counters (hold, taken)
		SELECT DISTINCT value, 0 FROM @keys WHERE TRUE ORDER BY value
		ON CONFLICT (hold) DO UPDATE SET taken = cartd_ledger_hold_counters.taken`)
}

// addJoinedHolds adds the statements that make the holds of joined checkouts agree with their states and reservations.
func (t *Transaction) addJoinedHolds(sales []checkout.Sale) {
	if len(sales) == 0 {
		return
	}
	var ids []checkout.ID
	var keys []hold.Hash
	for _, s := range sales {
		ids = append(ids, s.ID)
		for _, h := range s.Holds {
			keys = append(keys, h.Hash)
		}
	}
	t.add(Args{"ids": list(ids)}, lockCheckouts)
	t.addCounterLocks(keys)
	for _, s := range sales {
		t.addHolds(s.ID, s.Holds, nil, "("+isCompleted+" OR "+hasReservation+")", "")
	}
	t.add(Args{"ids": list(ids)}, markCompletedSold)
	t.addHoldRelease(ids...)
}

// copySoldHolds joins the holds of the other ledger's sales, which outlive their checkouts.
func (l *Ledger) copySoldHolds(ctx context.Context, from *Ledger, read func(rows int)) error {
	sold := table{from: "(SELECT * FROM cartd_ledger_holds WHERE sold) AS sold_holds", key: []string{"checkout", "hold"}, columns: "checkout, hold, quantity"}
	return from.scan(ctx, sold, func(page [][]any) error {
		defer read(len(page))
		holds := make([]hold.Hold, len(page))
		keys := make([]hold.Hash, len(page))
		for i, r := range page {
			keys[i] = asID(r[1])
			holds[i] = hold.Hold{Hash: keys[i], Quantity: as[int64](r[2])}
		}
		ids := asIDs[checkout.ID](page)
		var t Transaction
		t.add(Args{"ids": list(ids)}, lockCheckouts)
		t.addCounterLocks(keys)
		for i, id := range ids {
			t.addHolds(id, holds[i:i+1], nil, "TRUE", "")
		}
		t.add(Args{"ids": list(ids)}, "UPDATE cartd_ledger_holds SET sold = TRUE WHERE checkout IN @ids AND NOT sold")
		// Without the tables, the statements above do nothing, and used codes would become valid again.
		stored := t.add(nil, "SELECT "+hasHoldTables)
		if err := l.db.Run(ctx, t); err != nil {
			return err
		}
		if !asBool(first(stored.Rows)) {
			return hold.ErrNoTables
		}
		return nil
	})
}
