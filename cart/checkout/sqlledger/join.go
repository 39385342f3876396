package sqlledger

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// clearAgain is how long before a backup's last sale its carts may have been copied. A join clears the carts of sales
// in that window again.
const clearAgain = time.Hour

// Joined summarizes the changes made by a join.
type Joined struct {
	Checkouts int           // checkouts that were missing from the ledger or in an earlier state
	SoldTwice []checkout.ID // joined sales that share an entry with another sale; both stay completed
}

// Join merges all data of another ledger into l. Each checkout gets the later of its two states, in the order open,
// expired, canceled, completed, the later expiry time, and the payment attempts of both. Data erased in either ledger
// is erased. l keeps its id. Join is idempotent, and nodes may use both ledgers while it runs.
//
// Afterward, the checkouts of the other ledger no longer count as missing; see [Ledger.Audit].
func (l *Ledger) Join(ctx context.Context, from *Ledger) (Joined, error) {
	return l.JoinWithProgress(ctx, from, func(JoinProgress) {})
}

// JoinProgress counts the rows that a join has processed.
type JoinProgress struct{ Checkouts, OtherRows int }

// JoinWithProgress is like Join, and calls report after each transaction.
func (l *Ledger) JoinWithProgress(ctx context.Context, from *Ledger, report func(JoinProgress)) (Joined, error) {
	restored, err := l.marksAfterJoin(ctx, from)
	if err != nil {
		return Joined{}, err
	}
	last, err := from.run(ctx, nil, "SELECT max(sold_at) FROM cartd_ledger_sold")
	if err != nil {
		return Joined{}, err
	}
	// Join without webhooks, so that events come only from the source's outbox. Events that are not in it were already
	// delivered.
	j := join{into: New(l.db, Options{}, nil), clearAfter: asTime(first(last)).Add(-clearAgain)}
	var progress JoinProgress
	copied := func(rows int) {
		progress.OtherRows += rows
		report(progress)
	}
	// Erasures come first.
	if err := l.copyErasedAttempts(ctx, from, copied); err != nil {
		return Joined{}, err
	}
	if err := l.copy(ctx, from, cartsCopy, copied); err != nil {
		return Joined{}, err
	}
	checkouts := table{"cartd_ledger_checkouts", []string{"id"}, rowColumns + ", digest"}
	err = from.scan(ctx, checkouts, func(page [][]any) error {
		openings := make([]checkout.Opening, len(page))
		for i, r := range page {
			openings[i] = checkout.Opening{Row: asRow(r), Digest: asID(r[len(r)-1])}
		}
		err := j.add(ctx, openings)
		progress.Checkouts += len(page)
		report(progress)
		return err
	})
	for _, c := range otherCopies {
		if err == nil {
			err = l.copy(ctx, from, c, copied)
		}
	}
	if err == nil {
		err = l.db.Run(ctx, restored)
	}
	return j.Joined, err
}

// marksAfterJoin returns the transaction that ends a join. It is prepared first, because the join may miss checkouts that
// the source gets while it runs.
func (l *Ledger) marksAfterJoin(ctx context.Context, from *Ledger) (t Transaction, err error) {
	var read [2]Transaction
	source, target := read[0].addComparison(Fingerprint{}), read[1].addComparison(Fingerprint{})
	if err := errors.Join(from.db.Run(ctx, read[0]), l.db.Run(ctx, read[1])); err != nil {
		return nil, err
	}
	// The mark of the loss may be later than now, if a node's clock is ahead of this one.
	t.addMark(markRestored+source.ledgerID(), max(millis(time.Now()), asMarks(target.marks.Rows)[markMissing+source.ledgerID()]))
	inherited := asMarks(source.marks.Rows)
	for _, name := range slices.Sorted(maps.Keys(inherited)) {
		if name == markMerged || strings.HasPrefix(name, markRestored) {
			t.addMark(name, inherited[name])
		}
	}
	for ledger, through := range inherited.missing() {
		if ledger != target.ledgerID() {
			t.addMark(markMissing+ledger, through)
		}
	}
	return t, nil
}

// join merges checkouts into a ledger.
type join struct {
	into       *Ledger
	clearAfter time.Time // the carts of sales after this time are cleared again
	recent     bool      // the checkouts were changed within the lag, so all processes must retain them
	Joined
}

// add joins a batch of checkouts in one transaction.
func (j *join) add(ctx context.Context, checkouts []checkout.Opening) (err error) {
	slices.SortFunc(checkouts, func(a, b checkout.Opening) int { return bytes.Compare(a.Row.Cart[:], b.Row.Cart[:]) })
	var t Transaction
	t.addMergedMark(checkouts)
	var carts []rules.ID
	results := make([]joinResult, len(checkouts))
	for i, c := range checkouts {
		carts = append(carts, c.Row.Cart, rules.ID(c.Row.ID))
		results[i], err = j.addCheckout(&t, c)
		if err != nil {
			return err
		}
	}
	t.addErasure(list(carts), keepUnsold)
	if err := j.into.db.Run(ctx, t); err != nil {
		return err
	}
	for i, r := range results {
		if r.state.yielded() || r.attempts.yielded() {
			j.Checkouts++
		}
		if r.state.yielded() && r.rivals.yielded() {
			j.SoldTwice = append(j.SoldTwice, checkouts[i].Row.ID)
		}
	}
	return nil
}

// joinResult holds the statements that show what the join of one checkout did. Some may be nil.
type joinResult struct {
	state    *Statement // yields a row if the checkout was inserted or its state advanced
	attempts *Statement // yields a row if its payment attempts advanced
	rivals   *Statement // yields a row if another checkout has sold any of its entries
}

func (s *Statement) yielded() bool { return s != nil && len(s.Rows) > 0 }

// addCheckout adds the statements that join one checkout.
func (j *join) addCheckout(t *Transaction, c checkout.Opening) (r joinResult, err error) {
	completed, attempted := c.Row.State == checkout.Completed, c.Row.Attempts.Started > 0
	var sale checkout.Sale
	if completed || attempted {
		sale, err = c.Row.Sale()
		if err != nil {
			return r, err
		}
	}
	args := rowArgs(c.Row, checkout.Hash{})
	args["now"] = max(millis(c.Row.CreatedAt), millis(c.Row.CompletedAt))
	t.add(args, lockCart)
	if attempted {
		r.attempts = t.addJoinedAttempts(c.Row, sale)
	}
	r.state = j.addState(t, c, args)
	t.add(args, "UPDATE cartd_ledger_checkouts SET expires_at = @expires WHERE id = @id AND expires_at < @expires")
	if c.Row.OptionsErased() {
		t.add(args, replaceGoods)
	}
	if completed {
		r.rivals = t.addJoinedSale(sale)
	}
	if isFinal(c.Row.State) {
		t.add(args, release)
	}
	if attempted {
		// As in addErasure, an erased checkout leaves no references.
		t.add(args, "UPDATE cartd_ledger_payments SET reference = '' WHERE checkout = @id AND "+checkoutIsGone,
			"DELETE FROM cartd_ledger_attempts WHERE checkout = @id AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id)")
	}
	if j.recent {
		t.add(args, "UPDATE cartd_ledger_checkouts SET decided_at = CURRENT_TIMESTAMP WHERE id = @id AND "+decided,
			"UPDATE cartd_ledger_payments SET changed_at = CURRENT_TIMESTAMP WHERE checkout = @id")
	}
	return r, nil
}

// addMergedMark sets markMerged, unless the ledger already has all the checkouts and the sales among them.
func (t *Transaction) addMergedMark(checkouts []checkout.Opening) {
	var all, unsold []checkout.ID
	for _, c := range checkouts {
		all = append(all, c.Row.ID)
		if c.Row.State != checkout.Completed {
			unsold = append(unsold, c.Row.ID)
		}
	}
	t.add(Args{"region": markMerged, "through": millis(time.Now()), "all": list(all), "unsold": list(unsold), "count": int64(len(all))},
		`INSERT INTO cartd_ledger_searches (region, through) SELECT @region, @through
		WHERE (SELECT count(*) FROM cartd_ledger_checkouts WHERE id IN @all AND (state = 'completed' OR id IN @unsold)) < @count `+keepLater)
}

// addJoinedSale claims the entries and sale numbers of a sale from another ledger. If a different sale has the same
// number, this one gets the cart's next number instead. The returned statement finds other checkouts that sold any of
// the entries.
func (t *Transaction) addJoinedSale(s checkout.Sale) (rivals *Statement) {
	const ofCart = " FROM cartd_ledger_turns WHERE cart = @cart"
	for _, turn := range s.Turns {
		t.add(turnArgs(s, turn),
			insertTurn+"SELECT @cart, CASE WHEN EXISTS (SELECT 1"+ofCart+" AND turn = @turn) THEN (SELECT max(turn) + 1"+ofCart+
				") ELSE @turn END, @id, @now WHERE NOT EXISTS (SELECT 1"+ofCart+" AND checkout = @id) ON CONFLICT DO NOTHING")
	}
	t.addEntries(s, "WHERE TRUE", " ON CONFLICT DO NOTHING")
	return t.add(Args{"id": s.ID[:], "entries": list(s.Keys)},
		"SELECT checkout FROM cartd_ledger_sold WHERE entry IN @entries AND checkout <> @id LIMIT 1")
}

// addState adds the statements that insert a checkout or advance its state. The returned statement yields a row if they
// did.
func (j *join) addState(t *Transaction, c checkout.Opening, args Args) (changed *Statement) {
	// The same rule as in addErasure.
	const wanted = "WHERE @state = 'completed' OR @customer = '' OR NOT EXISTS (" + selectErased + ") OR " + hasReservation
	rank := func(state string) string {
		return "CASE " + state + " WHEN 'open' THEN 0 WHEN 'expired' THEN 1 WHEN 'cancelled' THEN 2 ELSE 3 END"
	}
	changed = t.add(args, insertOffer+wanted+" ON CONFLICT DO NOTHING", insertCheckout+wanted+` ON CONFLICT (id) DO UPDATE
		SET state = @state, digest = NULL, order_id = excluded.order_id, completed_at = excluded.completed_at
		WHERE `+rank("cartd_ledger_checkouts.state")+" < "+rank("@state")+" RETURNING id")
	switch {
	case c.Row.State == checkout.Open && c.Digest != (checkout.Hash{}): // the same offer may have been opened again since
		t.add(Args{"id": c.Row.ID[:], "digest": optional(c.Digest)}, `UPDATE cartd_ledger_checkouts SET digest = @digest
			WHERE id = @id AND state = 'open' AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE digest = @digest)`)
	case c.Row.State == checkout.Completed && c.Row.CompletedAt.After(j.clearAfter):
		t.add(args, insertUncleared+"WHERE TRUE ON CONFLICT DO NOTHING")
		j.into.addEvent(t, args, Completed, "id = @id")
	case c.Row.State == checkout.Cancelled: // the row has no cancellation time, so use the current time
		j.into.addEvent(t, Args{"id": c.Row.ID[:], "now": millis(time.Now())}, Cancelled, "id = @id AND state = 'cancelled'")
	}
	return changed
}
