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

// offerSize is the SQL for the bytes of a checkout's offer, which can be as large as its cart.
const offerSize = "(SELECT length(goods) + coalesce(length(personal), 0)" + itsOffer + ")"

// Joined summarizes the changes made by a join.
type Joined struct {
	Checkouts int           // checkouts that were missing from the ledger or in an earlier state
	SoldTwice []checkout.ID // joined sales that share an entry with another sale; both stay completed
}

// JoinProgress counts the rows that a join has processed.
type JoinProgress struct{ Checkouts, OtherRows int }

// Join merges all data of another ledger into l. Each checkout gets the later of its two states, in the order open,
// expired, canceled, completed, the later expiry time, and the payment attempts of both. Data erased in either ledger
// is erased. l keeps its id. Join is idempotent, and nodes may use both ledgers while it runs.
//
// Afterward, the checkouts of the other ledger no longer count as missing, unless it is missing some of them itself.
// Its unresolved losses become those of l; see [Ledger.Audit].
//
// Join calls report after each transaction, unless it is nil.
func (l *Ledger) Join(ctx context.Context, from *Ledger, report func(JoinProgress)) (Joined, error) {
	if report == nil {
		report = func(JoinProgress) {}
	}

	restored, err := l.marksAfterJoin(ctx, from)
	if err != nil {
		return Joined{}, err
	}
	last, err := from.run(ctx, nil, "SELECT max(sold_at) FROM cartd_ledger_sold")
	if err != nil {
		return Joined{}, err
	}
	// Nodes check a watch as soon as it is joined, and must already know that its ledger is from the past.
	var beginning Transaction
	beginning.addMark(markJoining, millis(time.Now()))
	if err := l.db.Run(ctx, beginning); err != nil {
		return Joined{}, err
	}
	j := join{into: l, clearAfter: asTime(first(last)).Add(-clearAgain)}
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
	checkouts := table{from: "cartd_ledger_checkouts", key: []string{"id"}, columns: rowColumns + ", digest", size: offerSize}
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
		err = l.copySoldHolds(ctx, from, copied)
	}
	if err == nil {
		err = l.copyLiveWatches(ctx, from, copied)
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
	inherited := source.marks()
	lacksOwnCheckouts := slices.Contains(ledgersOf(inherited.missing()), source.ledgerID())
	if !lacksOwnCheckouts {
		t.addRestoredMarks(source.ledgerID(), target.marks())
	}

	for _, name := range slices.Sorted(maps.Keys(inherited)) {
		if name == markMerged || strings.HasPrefix(name, markRestored) {
			t.addMark(name, inherited[name])
		}
	}
	for name, through := range inherited.missing() {
		if ledger, _ := splitLoss(name); ledger != target.ledgerID() {
			t.addMark(markMissing+name, through)
		}
	}
	return t, nil
}

// addRestoredMarks resolves all losses of the given ledger's checkouts in a target that has the marks m.
func (t *Transaction) addRestoredMarks(ledger string, m marks) {
	// The mark of the loss may be later than now, if a node's clock is ahead of this one.
	t.addMark(markRestored+ledger, max(millis(time.Now()), m[markMissing+ledger]))

	for name, through := range m.missing() {
		if id, receipt := splitLoss(name); id == ledger && receipt != "" {
			t.addMark(markRestored+name, through)
		}
	}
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
	var withHolds []checkout.Sale
	results := make([]joinResult, len(checkouts))
	for i, c := range checkouts {
		carts = append(carts, c.Row.Cart, rules.ID(c.Row.ID))
		results[i], err = j.addCheckout(&t, c)
		if err != nil {
			return err
		}
		if sale := results[i].sale; len(sale.Holds) > 0 {
			withHolds = append(withHolds, sale)
		}
	}
	t.addErasure(list(carts), keepUnsold)
	t.addJoinedHolds(withHolds)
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
	sale     checkout.Sale
}

func (s *Statement) yielded() bool { return s != nil && len(s.Rows) > 0 }

// addCheckout adds the statements that join one checkout.
func (j *join) addCheckout(t *Transaction, c checkout.Opening) (r joinResult, err error) {
	completed, attempted := c.Row.State == checkout.Completed, c.Row.Attempts.Started > 0
	r.sale, err = c.Row.Sale()
	needsSale := completed || attempted
	if err != nil && needsSale {
		return r, err
	}
	args := rowArgs(c.Row, checkout.Hash{})
	args["now"] = max(millis(c.Row.CreatedAt), millis(c.Row.CompletedAt))
	t.add(args, lockCart)
	if attempted {
		r.attempts = t.addJoinedAttempts(c.Row, r.sale)
	}
	r.state = j.addState(t, c, args)
	t.add(args, "UPDATE cartd_ledger_checkouts SET expires_at = @expires WHERE id = @id AND expires_at < @expires")
	if c.Row.OptionsErased() {
		t.add(args, replaceGoods)
	}
	if completed {
		r.rivals = t.addJoinedSale(r.sale)
	}
	if isFinal(c.Row.State) {
		t.add(args, release)
	}
	if attempted {
		// As in addErasure, an erased checkout leaves no references.
		t.add(args, "UPDATE cartd_ledger_payments SET reference = '' WHERE checkout = @id AND "+checkoutIsGone,
			"DELETE FROM cartd_ledger_attempts WHERE checkout = @id AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id)")
		t.addJoinedWatches(c.Row)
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
		j.addEvent(t, args, Completed, "id = @id")
	case c.Row.State == checkout.Cancelled: // the row has no cancellation time, so use the current time
		j.addEvent(t, Args{"id": c.Row.ID[:], "now": millis(time.Now())}, Cancelled, "id = @id AND state = 'cancelled'")
	}
	return changed
}

// addEvent repeats the event of a recent change. A backup's events come only from its outbox, because the others were already
// delivered.
func (j *join) addEvent(t *Transaction, args Args, kind EventType, which string) {
	if j.recent {
		j.into.addEvent(t, args, kind, which)
	}
}

// mergeAttempts merges a checkout.Attempts into the ledger's, and yields a row if that changes anything. The counters
// take their maximum, and the other columns come from the later attempt and revision. So no attempt number is issued
// twice, and a failed attempt stays failed.
const (
	mergeAttempts = insertPayment + `VALUES (@id, @started, @failed, @paid_by, @started_at, @revision, @reference, NULL)
		ON CONFLICT (checkout) DO UPDATE SET
			failed = CASE WHEN @failed > cartd_ledger_payments.failed THEN @failed ELSE cartd_ledger_payments.failed END,
			paid_by = CASE WHEN @paid_by > cartd_ledger_payments.paid_by THEN @paid_by ELSE cartd_ledger_payments.paid_by END,
			started = CASE WHEN ` + isLater + ` THEN @started ELSE cartd_ledger_payments.started END,
			started_at = CASE WHEN ` + isLater + ` THEN @started_at ELSE cartd_ledger_payments.started_at END,
			revision = CASE WHEN ` + isLater + ` THEN @revision ELSE cartd_ledger_payments.revision END,
			reference = CASE WHEN ` + isLater + ` THEN @reference ELSE cartd_ledger_payments.reference END
		WHERE @failed > cartd_ledger_payments.failed OR @paid_by > cartd_ledger_payments.paid_by OR ` + isLater + " RETURNING checkout"
	isLater = "(@started, @revision) > (cartd_ledger_payments.started, cartd_ledger_payments.revision)"
)

func attemptsArgs(id checkout.ID, a checkout.Attempts) Args {
	return Args{
		"id": id[:], "started": int64(a.Started), "failed": int64(a.Failed), "paid_by": int64(a.PaidBy),
		"started_at": millis(a.StartedAt), "revision": int64(a.Revision), "reference": a.Reference,
	}
}

// addJoinedAttempts adds the statements that merge the attempts of a row, whose claims s names, and that make its
// reservation agree with the result. The returned statement yields a row if the attempts have changed.
func (t *Transaction) addJoinedAttempts(row checkout.Row, s checkout.Sale) (changed *Statement) {
	args := attemptsArgs(row.ID, row.Attempts)
	args["claims"], args["expires"] = claims(s), millis(row.ExpiresAt)
	t.add(args, lockCheckout)
	t.addJoinedEarlierAttempts(row)
	changed = t.add(args, mergeAttempts)
	t.add(args, releaseIfFailed, "UPDATE cartd_ledger_reservations SET expires_at = @expires WHERE checkout = @id AND expires_at < @expires")
	if row.Pending(time.Now()) {
		t.add(args, insertReservation+"SELECT value, @id, @started_at, @expires FROM @claims WHERE "+unfailed+
			" AND NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND "+decided+") ON CONFLICT DO NOTHING")
	}
	return changed
}

// copyErasedAttempts joins the attempts whose checkouts an erasure has deleted from the other ledger. They have ended,
// but may still be pending in l.
func (l *Ledger) copyErasedAttempts(ctx context.Context, from *Ledger, read func(rows int)) error {
	attempts := table{from: "cartd_ledger_payments", key: []string{"checkout"}, columns: "checkout, " + packedAttempts + ", " + checkoutIsGone}
	return from.scan(ctx, attempts, func(page [][]any) error {
		defer read(len(page))
		var t Transaction
		var ended []checkout.ID
		for _, r := range page {
			if asBool(r[2]) {
				ended = append(ended, asID(r[0]))
				t.add(attemptsArgs(asID(r[0]), asAttempts(r[1])), lockCheckout, mergeAttempts, releaseIfFailed)
			}
		}
		if len(ended) == 0 {
			return nil
		}
		t.addHoldRelease(ended...)
		return l.db.Run(ctx, t)
	})
}

// checkoutIsGone is true for a row of cartd_ledger_payments whose checkout was erased or purged.
const checkoutIsGone = "(SELECT count(*) FROM cartd_ledger_checkouts WHERE id = cartd_ledger_payments.checkout) = 0"

// tableCopy describes how to join the rows of one table into another ledger.
type tableCopy struct {
	table
	args   func(row []any) Args
	insert string
}

var cartsCopy = tableCopy{
	table{from: "cartd_ledger_carts", key: []string{"cart"}, columns: "cart, touched_at, abandoned_at, erased"},
	func(r []any) Args {
		return Args{"cart": r[0], "now": r[1], "abandoned": as[int64](r[2]), "erased": asBool(r[3])}
	},
	`INSERT INTO cartd_ledger_carts (cart, touched_at, abandoned_at, erased) VALUES (@cart, @now, nullif(@abandoned, 0), @erased)
	ON CONFLICT (cart) DO UPDATE SET erased = cartd_ledger_carts.erased OR @erased, abandoned_at =
		CASE WHEN cartd_ledger_carts.abandoned_at > @abandoned THEN cartd_ledger_carts.abandoned_at ELSE excluded.abandoned_at END, ` + touch,
}

// otherCopies lists the tables that are joined after the checkouts. They skip rows that refer to a checkout that was
// opened or completed after the checkouts were read.
var otherCopies = []tableCopy{
	mergesCopy,
	{
		table{from: "cartd_ledger_openings", key: []string{"opening"}, columns: "opening, checkout, created, opened_at"},
		func(r []any) Args { return Args{"key": r[0], "id": r[1], "created": asBool(r[2]), "now": r[3]} },
		`INSERT INTO cartd_ledger_openings (opening, checkout, created, opened_at)
		SELECT @key, id, @created, @now FROM cartd_ledger_checkouts WHERE id = @id ON CONFLICT DO NOTHING`,
	},
	{ // a cart's last sale number may outlive its checkout
		table{from: "cartd_ledger_turns", key: []string{"cart", "turn"}, columns: "cart, turn, checkout, sold_at"},
		func(r []any) Args { return Args{"of": r[0], "turn": r[1], "id": r[2], "now": r[3]} },
		`INSERT INTO cartd_ledger_turns (cart, turn, checkout, sold_at)
		SELECT @of, @turn, @id, @now WHERE NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id) ON CONFLICT DO NOTHING`,
	},
	{
		table{from: "cartd_ledger_uncleared", key: []string{"id"}, columns: "id, sold_at"},
		func(r []any) Args { return Args{"id": r[0], "now": r[1]} },
		insertUncleared + "FROM cartd_ledger_checkouts WHERE id = @id AND state = 'completed' ON CONFLICT DO NOTHING",
	},
	{
		table{
			from:    "(SELECT * FROM cartd_ledger_searches WHERE region NOT LIKE '" + markPrefix + "%') AS searches",
			key:     []string{"region"},
			columns: "region, through",
		},
		func(r []any) Args { return Args{"region": r[0], "through": r[1]} },
		advanceSearch,
	},
	{ // before the outbox, whose abandoned carts may have been deleted
		deferredTable.with("cart, requested_at"),
		func(r []any) Args { return Args{"cart": r[0], "now": r[1]} },
		insertDeferred + "VALUES (@cart, @now) ON CONFLICT DO NOTHING",
	},
	{
		outboxTable.with(eventColumns + ", customer, body").sized("length(body)"),
		func(r []any) Args {
			return Args{
				"subject": r[0], "type": r[1], "occurred": r[2], "cart": r[3], "tries": r[4], "failure": as[string](r[5]),
				"due": as[int64](r[6]), "customer": as[string](r[7]), "body": as[[]byte](r[8]),
			}
		},
		"INSERT INTO cartd_ledger_outbox (" + eventColumns + `, customer, body)
		SELECT @subject, @type, @occurred, @cart, @tries, @failure, nullif(@due, 0), nullif(@customer, ''), @body
		WHERE @body IS NOT NULL AND NOT EXISTS (` + selectErased + `) AND NOT ` + isDeferred + ` OR EXISTS (SELECT 1 FROM cartd_ledger_checkouts
			WHERE id = @subject AND @type IN ('checkout.opened', 'checkout.expired', 'checkout.' || state))
		ON CONFLICT DO NOTHING`,
	},
}

// copy joins one table of another ledger into l, and applies the erasures of the carts that its rows refer to. It calls
// read after each page.
func (l *Ledger) copy(ctx context.Context, from *Ledger, c tableCopy, read func(rows int)) error {
	return from.scan(ctx, c.table, func(page [][]any) error {
		defer read(len(page))
		var t Transaction
		var carts [][]byte
		for _, r := range page {
			args := c.args(r)
			t.add(args, c.insert)
			if id, ok := args["cart"].([]byte); ok {
				carts = append(carts, id)
			}
		}
		if len(carts) > 0 {
			t.addErasure(carts, keepUnsold)
		}
		return l.db.Run(ctx, t)
	})
}
