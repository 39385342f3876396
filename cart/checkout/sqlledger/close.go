package sqlledger

import (
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/checkout"
)

const (
	// unindexedState hides a checkout's state from the planner. If few checkouts were open when the table was analyzed, it
	// would read all open ones through their partial index instead of looking up a key.
	unindexedState = "coalesce(state, '')"

	lockCheckout = "SELECT id FROM cartd_ledger_checkouts WHERE id = @id FOR UPDATE"
	decided      = "state IN ('completed', 'cancelled')"
	undecided    = "id = @id AND " + unindexedState + " IN ('open', 'expired')"
	isUndecided  = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE " + undecided + ")"
	ifUndecided  = "WHERE " + isUndecided

	// isOnTime is true during the period for late payments of the checkout @id. After it, a node may have ignored or purged the
	// reservation, so a sale is checked as if it had none.
	isOnTime = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id AND expires_at >= @lapsed)"
	// payingAttempt yields the attempt that a sale names, for a row of cartd_ledger_payments.
	payingAttempt = "CASE WHEN @attempt = 0 AND failed < started THEN started ELSE @attempt END"
	// awaitsManagedPayment is true if the checkout @id has a pending attempt with a watch.
	awaitsManagedPayment = "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE " + undecided + " AND " + mayBePending + ") AND " +
		"EXISTS (SELECT 1 FROM " + watchesTable + " WHERE checkout = @id AND " +
		"attempt = (SELECT started FROM cartd_ledger_payments WHERE checkout = @id AND failed < started))"

	insertTurn      = "INSERT INTO cartd_ledger_turns (cart, turn, checkout, sold_at) "
	insertUncleared = "INSERT INTO cartd_ledger_uncleared (id, sold_at) SELECT @id, @now "
)

// Sell completes a checkout, unless another sale has claimed one of its entries or sale numbers. In that case it
// returns the id of that sale. If another checkout has reserved one, the error is a [checkout.PaymentPendingError]. If
// the checkout has no pending attempt and a hold does not fit, it is a hold.UnavailableError.
//
// A sale that names no attempt also gets a [checkout.PaymentPendingError] while the checkout's own managed attempt is pending.
func (l *Ledger) Sell(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	ownObstacle := func(row checkout.Row) error {
		latest := row.Attempts.Started
		managed := slices.ContainsFunc(row.Watches, func(w checkout.Watch) bool { return w.Attempt == latest })
		if s.Attempt == 0 && managed && row.Pending(s.Now) {
			return &checkout.PaymentPendingError{Checkout: s.ID, Attempt: latest}
		}
		return nil
	}
	return l.compete(ctx, s, ownObstacle, func(s checkout.Sale) (checkout.Row, error) {
		args := saleArgs(s)
		var t Transaction
		t.addClaims(s, args, ifUndecided)
		// Two checkouts can hold the same reservation after ledgers were merged. They must not block each other.
		failIfBlocked := failIfReserved(ifUndecided + " AND NOT (" + hasReservation + " AND " + isOnTime + ")")
		if s.Watched {
			failIfBlocked += " OR " + isBeingRefunded
		}
		if s.Attempt == 0 { // regardless of s.Watched, because the attempt may have started since the checkout was read
			failIfBlocked += " OR (" + awaitsManagedPayment + ")"
		}
		t.add(args, failIfBlocked, release,
			"UPDATE cartd_ledger_payments SET paid_by = "+payingAttempt+" "+ifUndecided+" AND checkout = @id",
			insertUncleared+ifUndecided+" ON CONFLICT DO NOTHING")
		if s.Watched {
			t.addSoldWatches(args)
		}
		l.addEvent(&t, args, Completed, undecided)
		if len(s.Holds) > 0 {
			t.addHolds(s.ID, s.Holds, args, isUndecided, "NOT ("+unfailed+" AND "+isOnTime+")")
			t.add(args, markSold+" AND "+isUndecided)
		}
		t.add(args, `UPDATE cartd_ledger_checkouts SET state = 'completed', digest = NULL, order_id = nullif(@order, ''), completed_at = @now,
			decided_at = CURRENT_TIMESTAMP WHERE `+undecided)
		return l.decide(ctx, t, s.ID, s.Now)
	})
}

// compete calls try, which runs a transaction that fails with ErrDuplicate if an entry or a sale number is sold or
// reserved, or a hold does not fit. In that case compete returns the competing sale, a [checkout.PaymentPendingError] or a
// hold.UnavailableError. If the obstacle is gone, because an attempt failed or a sale was purged meanwhile, it tries again.
//
// The transaction may also fail because of the checkout's own state. ownObstacle returns the error for such a state, or nil.
func (l *Ledger) compete(
	ctx context.Context, s checkout.Sale, ownObstacle func(checkout.Row) error, try func(checkout.Sale) (checkout.Row, error),
) (checkout.Head, checkout.ID, error) {
	const maxTries = 8 // after that, the caller gets an error that it may retry
	for range maxTries {
		row, err := try(s)
		if !errors.Is(err, ErrDuplicate) {
			return row.Head, checkout.ID{}, err
		}
		var t Transaction
		taken, holder := t.addTaken(s), t.add(saleArgs(s), selectHolder)
		owedRefund := t.add(saleArgs(s), selectOwedRefund)
		checkHolds := l.addHoldCheck(ctx, &t, s.Holds, nil)
		row, err = l.runAndGet(ctx, t, s.ID)
		if err != nil || isFinal(row.State) {
			return row.Head, checkout.ID{}, err
		}
		var rival checkout.ID
		rival, s.Turns = taken().rival(s, row.CreatedAt)
		if rival != (checkout.ID{}) {
			return row.Head, rival, nil
		}
		if err := ownObstacle(row); err != nil {
			return row.Head, checkout.ID{}, err
		}
		if owedRefund.yielded() {
			return row.Head, checkout.ID{}, checkout.ErrRefundOwed
		}
		pending := row.Pending(s.Now)
		ownsClaims := pending && s.Now.Sub(row.ExpiresAt) <= checkout.LatePayment
		if holder.yielded() && !ownsClaims {
			return row.Head, checkout.ID{}, &checkout.PaymentPendingError{
				Checkout: asID(holder.Rows[0][0]),
				Attempt:  int(as[int64](holder.Rows[0][1])),
			}
		}
		if pending {
			continue
		}
		if err := checkHolds(); err != nil {
			return row.Head, checkout.ID{}, err
		}
	}
	return checkout.Head{}, checkout.ID{}, ErrDuplicate
}

func isFinal(s checkout.State) bool { return s == checkout.Completed || s == checkout.Cancelled }

func saleArgs(s checkout.Sale) Args {
	return withLapses(Args{
		"id": s.ID[:], "order": s.OrderID, "attempt": int64(s.Attempt), "now": millis(s.Now),
		"entries": list(s.Keys), "claims": claims(s),
	}, s.Now)
}

// addClaims adds the statements that lock a checkout and, if the given WHERE clause holds, claim its sale numbers and
// entries.
func (t *Transaction) addClaims(s checkout.Sale, args Args, where string) {
	t.add(args, lockCheckout)
	for _, turn := range s.Turns {
		t.add(turnArgs(s, turn), insertTurn+"SELECT @cart, @turn, @id, @now "+where)
	}
	t.addEntries(s, where, "")
}

// decide runs a transaction that completes or cancels a checkout, or starts its payment.
func (l *Ledger) decide(ctx context.Context, t Transaction, id checkout.ID, now time.Time) (checkout.Row, error) {
	row, err := l.runAndGet(ctx, t, id)
	if err == nil {
		l.noteChange(row.Head, now)
	}
	return row, err
}

func turnArgs(s checkout.Sale, turn checkout.Turn) Args {
	return Args{"id": s.ID[:], "now": millis(s.Now), "cart": turn.Cart[:], "turn": turn.Number}
}

// addEntries adds the statement that claims the entries of a sale.
func (t *Transaction) addEntries(s checkout.Sale, where, onConflict string) {
	t.add(Args{"id": s.ID[:], "now": millis(s.Now), "entries": list(s.Keys)},
		"INSERT INTO cartd_ledger_sold (entry, checkout, sold_at) SELECT value, @id, @now FROM @entries "+where+" ORDER BY value"+onConflict)
}

// Cancel cancels a checkout that is open or expired, and ends its pending payment attempt.
func (l *Ledger) Cancel(ctx context.Context, id checkout.ID, now time.Time) (checkout.Head, error) {
	return l.cancel(ctx, id, now, undecided)
}

// cancel cancels a checkout if it matches the SQL condition which.
func (l *Ledger) cancel(ctx context.Context, id checkout.ID, now time.Time, which string) (checkout.Head, error) {
	args := withLapses(Args{"id": id[:], "now": millis(now)}, now)
	var t Transaction
	t.add(args, lockCheckout)
	l.addChange(&t, args, checkout.Cancelled, which)
	t.add(args, release+" AND NOT "+isUndecided)
	t.addHoldRelease(id)
	row, err := l.decide(ctx, t, id, now)
	return row.Head, err
}

// addChange adds the statements that cancel or expire the checkouts that match the SQL condition which. The transaction
// must already have locked them.
func (l *Ledger) addChange(t *Transaction, args Args, to checkout.State, which string) {
	l.addEvent(t, args, EventType("checkout."+to), which)
	set := "state = '" + string(to) + "', digest = NULL"
	if to == checkout.Cancelled {
		set += ", decided_at = CURRENT_TIMESTAMP"
	}
	t.add(args, "UPDATE cartd_ledger_checkouts SET "+set+" WHERE "+which)
}
