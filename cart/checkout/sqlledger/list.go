package sqlledger

import (
	"context"
	"fmt"
	"math"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// List implements [checkout.Reports]. It may also return checkouts with another email address, payment state or reference.
func (l *Ledger) List(ctx context.Context, q checkout.Query) (_ []checkout.Row, more bool, _ error) {
	contradictory := q.ByCompletion() && q.State != "" && q.State != checkout.Completed
	if l.notCreated() || contradictory {
		return nil, false, nil
	}
	ctx = checkout.WithPriority(ctx, checkout.PriorityReport)
	candidates, complete, err := l.candidates(ctx, q)
	switch {
	case err != nil:
		return nil, false, err
	case !complete:
		return l.page(ctx, q, "", nil)
	case len(candidates) == 0:
		return nil, false, nil
	}
	return l.page(ctx, q, "id", list(candidates))
}

// selectPage completes the heads that the statement %[1]s yields in the order %[2]s. It reads no offer after those that reach
// @bytes, and its last column says whether the row is whole.
const selectPage = "SELECT " + headColumns + ", CASE WHEN fits THEN (SELECT goods" + itsOffer + ") END, " +
	"CASE WHEN fits THEN (SELECT personal" + itsOffer + ") END, " +
	itsAttempts + ", " + itsEarlierAttempts + ", " + itsWatches + ", " + isProcessing + ", fits FROM (" +
	"SELECT " + headColumns + ", coalesce(sum(" + offerSize + ") OVER (" +
	"ORDER BY %[2]s ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING), 0) < @bytes AS fits " +
	"FROM (%[1]s) AS cartd_ledger_checkouts) AS cartd_ledger_checkouts ORDER BY %[2]s"

// page returns a page of the checkouts that [headsStatement] selects, and reports whether more follow.
func (l *Ledger) page(ctx context.Context, q checkout.Query, column string, values [][]byte) (rows []checkout.Row, more bool, _ error) {
	args, heads := headsStatement(q, column, values)
	args["limit"] = int64(q.Limit) + 1
	args["bytes"] = int64(checkout.PageBytes)

	var t Transaction
	found := t.add(args, fmt.Sprintf(selectPage, heads, orderOf(q, "")))
	if err := l.runConfirmed(ctx, t); err != nil {
		return nil, false, err
	}

	for _, r := range found.Rows {
		if fits := asBool(r[len(r)-1]); !fits || len(rows) == q.Limit {
			return rows, true, nil
		}
		rows = append(rows, asRow(r))
	}
	return rows, false, nil
}

// maxCandidates is the number of ids from which a list walks the checkouts in order, instead of sorting them.
const maxCandidates = 5000

// selectByReference yields the checkouts whose latest or earlier attempts have a reference. It repeats the condition of the
// partial indexes, so that a plan for any parameter can use them.
const selectByReference = `SELECT checkout FROM cartd_ledger_payments WHERE reference = @reference AND reference <> ''
	UNION ALL SELECT checkout FROM cartd_ledger_attempts WHERE reference = @reference AND reference <> '' LIMIT @limit`

// candidates uses an index to find the checkouts that may have the reference, the email address or the payment state that q
// asks for. The result is of no use unless it is complete, which means that it has all of the page and the row after it.
func (l *Ledger) candidates(ctx context.Context, q checkout.Query) (_ []checkout.ID, complete bool, _ error) {
	switch {
	case q.PaymentReference != "":
		rows, err := l.run(ctx, Args{"reference": q.PaymentReference, "limit": int64(maxCandidates)}, selectByReference)
		return asIDs[checkout.ID](rows), len(rows) < maxCandidates, err
	case q.Email != "":
		return l.emailCandidates(ctx, q)
	case q.PaymentState == checkout.PaymentPending:
		args, statement := pendingStatement(q)
		rows, err := l.run(ctx, args, statement)
		return asIDs[checkout.ID](rows), len(rows) < maxCandidates, err
	}
	return nil, false, nil
}

// pendingStatement returns a statement that yields the checkouts that may have a pending payment and match q. If q has an
// indexed filter, it starts from that, so that it does not read the reservations of the whole shop.
func pendingStatement(q checkout.Query) (Args, string) {
	const reserved = "(SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = cartd_ledger_checkouts.id) > 0"
	args := Args{"cart": q.Cart[:], "customer": q.Customer, "order": q.OrderID, "limit": int64(maxCandidates)}
	if filters := indexedFilters(q); filters != "" {
		return args, "SELECT id FROM cartd_ledger_checkouts WHERE " + reserved + filters + " LIMIT @limit"
	}
	return args, "SELECT DISTINCT checkout FROM cartd_ledger_reservations LIMIT @limit"
}

// indexedFilters returns the conditions for q's @cart, @customer and @order, each with a leading AND.
func indexedFilters(q checkout.Query) (where string) {
	if q.Cart != (rules.ID{}) {
		where += " AND cart = @cart"
	}
	if q.Customer != "" {
		where += " AND customer = @customer"
	}
	if q.OrderID != "" {
		where += " AND order_id = @order"
	}
	return where
}

// headsStatement returns a statement that yields the first @limit heads that match q. If column is not empty, it reads only the
// checkouts that have one of the values there.
func headsStatement(q checkout.Query, column string, values [][]byte) (Args, string) {
	args := Args{"cart": q.Cart[:], "customer": q.Customer, "order": q.OrderID, "state": string(q.State)}
	where := ""
	if column != "" {
		args["values"] = values
		where += " AND " + column + " IN @values"
	}
	where += indexedFilters(q)
	selective := where != ""
	if q.State != "" {
		where += " AND state = @state"
		// This selects the partial index by state, which is far less selective than the other filters' indexes.
		if q.State != checkout.Completed && !selective {
			where += " AND state <> 'completed'"
		}
	}
	unindexed := ""
	if selective {
		unindexed = " + 0" // or the planner may walk a whole index by time, to avoid sorting a few rows
	}
	key, beyond := timeColumn(q)+unindexed, ">"
	if q.NewestFirst {
		beyond = "<"
	}
	if q.ByCompletion() {
		args["from"], args["before"] = completionRange(q)
		where += " AND " + key + " >= @from AND " + key + " < @before"
	}
	if q.After != nil {
		args["at"], args["id"] = q.After.Created, q.After.ID[:]
		where += " AND (" + key + ", id) " + beyond + " (@at, @id)"
	}
	return args, "SELECT " + headColumns + " FROM cartd_ledger_checkouts WHERE TRUE" + where + " ORDER BY " + orderOf(q, unindexed) + " LIMIT @limit"
}

func timeColumn(q checkout.Query) string {
	if q.ByCompletion() {
		return "completed_at"
	}
	return "created_at"
}

// orderOf returns the terms of ORDER BY for q, with a suffix after the time.
func orderOf(q checkout.Query, suffix string) string {
	if q.NewestFirst {
		return timeColumn(q) + suffix + " DESC, id DESC"
	}
	return timeColumn(q) + suffix + ", id"
}

// completionRange returns the half-open range of completion times that q selects, in Unix milliseconds. The range starts
// at the cursor, so that a page costs the same whichever bound the database seeks to.
func completionRange(q checkout.Query) (from, before int64) {
	roundUp := func(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }
	from, before = roundUp(q.CompletedFrom), math.MaxInt64
	if !q.CompletedBefore.IsZero() {
		before = roundUp(q.CompletedBefore)
	}
	switch {
	case q.After == nil:
	case q.NewestFirst:
		before = min(before-1, q.After.Created) + 1
	default:
		from = max(from, q.After.Created)
	}
	return from, before
}
