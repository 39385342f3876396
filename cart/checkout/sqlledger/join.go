package sqlledger

import (
	"bytes"
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
)

// clearAgain is how long before the last sale of a backup its carts may have been copied.
const clearAgain = time.Hour

// Joined tells what a join did.
type Joined struct {
	Checkouts int           // that the ledger lacked, or had in an earlier state
	SoldTwice []checkout.ID // sales among them of which another checkout has sold something too; both stay completed
}

// Join adds all that another ledger has. A checkout gets the later of its states (open, expired, cancelled, completed), and what
// either has erased is erased. The id stays. It can be repeated, and nodes may use both ledgers meanwhile.
func (l *Ledger) Join(ctx context.Context, from *Ledger) (Joined, error) {
	last, err := from.run(ctx, nil, "SELECT max(sold_at) FROM cartd_ledger_sold")
	if err != nil {
		return Joined{}, err
	}
	// Events come with the outbox alone: those that it lacks were delivered.
	j := join{into: New(l.db, Options{}, nil), clearAfter: asTime(last[0][0]).Add(-clearAgain)}
	if err := l.copy(ctx, from, cartsCopy); err != nil { // erasures first
		return Joined{}, err
	}
	checkouts := table{"cartd_ledger_checkouts", []string{"id"}, rowColumns + ", digest"}
	err = from.scan(ctx, checkouts, func(page [][]any) error {
		openings := make([]checkout.Opening, len(page))
		for i, r := range page {
			openings[i] = checkout.Opening{Row: asRow(r), Digest: asID(r[len(r)-1])}
		}
		return j.add(ctx, openings)
	})
	for _, c := range otherCopies {
		if err == nil {
			err = l.copy(ctx, from, c)
		}
	}
	return j.Joined, err
}

// join puts checkouts into a ledger.
type join struct {
	into       *Ledger
	clearAfter time.Time // the carts of later sales are cleared again
	recent     bool      // the checkouts were decided within the lag, so all processes are to retain them
	Joined
}

// add joins some checkouts in one transaction.
func (j *join) add(ctx context.Context, checkouts []checkout.Opening) error {
	slices.SortFunc(checkouts, func(a, b checkout.Opening) int { return bytes.Compare(a.Row.Cart[:], b.Row.Cart[:]) })
	var t Transaction
	var carts []cart.ID
	changed, rivals := make([]*Statement, len(checkouts)), make([]Transaction, len(checkouts))
	for i, c := range checkouts {
		carts = append(carts, c.Row.Cart)
		changed[i] = j.addCheckout(&t, c)
		if c.Row.State == checkout.Completed {
			sale, err := c.Row.Sale()
			if err != nil {
				return err
			}
			t.addClaims(sale, "WHERE TRUE", " ON CONFLICT DO NOTHING")
			rivals[i] = rivalsOf(sale)
			t = append(t, rivals[i]...)
		}
	}
	t.add(Args{"carts": list(carts)}, forget...)
	if err := j.into.db.Run(ctx, t); err != nil {
		return err
	}
	for i, c := range checkouts {
		if len(changed[i].Rows) == 0 {
			continue
		}
		j.Checkouts++
		if _, found := rivals[i].firstID(); found {
			j.SoldTwice = append(j.SoldTwice, c.Row.ID)
		}
	}
	return nil
}

// addCheckout returns a statement that has a row if the checkout is news.
func (j *join) addCheckout(t *Transaction, c checkout.Opening) (changed *Statement) {
	const wanted = "WHERE @state = 'completed' OR NOT EXISTS (" + selectErased + ")"
	rank := func(state string) string {
		return "CASE " + state + " WHEN 'open' THEN 0 WHEN 'expired' THEN 1 WHEN 'cancelled' THEN 2 ELSE 3 END"
	}
	args := rowArgs(c.Row, checkout.Hash{})
	args["now"] = max(millis(c.Row.CreatedAt), millis(c.Row.CompletedAt))
	changed = t.add(args, lockCart, insertOffer+wanted+" ON CONFLICT DO NOTHING", insertCheckout+wanted+` ON CONFLICT (id) DO UPDATE
		SET state = @state, digest = NULL, order_id = excluded.order_id, completed_at = excluded.completed_at
		WHERE `+rank("cartd_ledger_checkouts.state")+" < "+rank("@state")+" RETURNING id")
	switch {
	case c.Row.State == checkout.Open: // the same offer may have been opened again since
		t.add(Args{"id": c.Row.ID[:], "digest": optional(c.Digest)}, `UPDATE cartd_ledger_checkouts SET digest = @digest
			WHERE id = @id AND state = 'open' AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE digest = @digest)`)
	case c.Row.State == checkout.Completed && c.Row.CompletedAt.After(j.clearAfter):
		t.add(args, insertUncleared+"WHERE TRUE ON CONFLICT DO NOTHING")
		j.into.addEvent(t, args, Completed, "id = @id")
	case c.Row.State == checkout.Cancelled: // the row does not tell when
		j.into.addEvent(t, Args{"id": c.Row.ID[:], "now": millis(time.Now())}, Cancelled, "id = @id AND state = 'cancelled'")
	}
	if j.recent {
		t.add(args, "UPDATE cartd_ledger_checkouts SET decided_at = CURRENT_TIMESTAMP WHERE id = @id")
	}
	return changed
}
