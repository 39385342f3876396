package sqlledger

import (
	"context"
	"math"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// List returns the checkouts that match q, in the order that q asks for. It may also return checkouts with another email
// address, payment state or reference.
func (l *Ledger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, error) {
	contradictory := q.ByCompletion() && q.State != "" && q.State != checkout.Completed
	if l.notCreated() || contradictory {
		return nil, nil
	}
	ctx = checkout.WithPriority(ctx, checkout.PriorityReport)
	candidates, complete, err := l.candidates(ctx, q)
	if err != nil {
		return nil, err
	}
	if !complete {
		candidates = nil
	} else if len(candidates) == 0 {
		return nil, nil
	}
	var t Transaction
	found := t.add(listStatement(q, candidates...))
	if err := l.runConfirmed(ctx, t); err != nil {
		return nil, err
	}
	return asRows(found.Rows), nil
}

// maxCandidates is the number of ids from which a list walks the checkouts in order, instead of sorting them.
const maxCandidates = 5000

// selectByReference yields the checkouts whose latest or earlier attempts have a reference. It repeats the condition of the
// partial indexes, so that a plan for any parameter can use them.
const selectByReference = `SELECT checkout FROM cartd_ledger_payments WHERE reference = @reference AND reference <> ''
	UNION ALL SELECT checkout FROM cartd_ledger_attempts WHERE reference = @reference AND reference <> '' LIMIT @limit`

// candidates uses an index to find the checkouts that may have the reference, the email address or the payment state that q
// asks for. The result is of no use unless it is complete.
func (l *Ledger) candidates(ctx context.Context, q checkout.Query) (_ []checkout.ID, complete bool, _ error) {
	switch {
	case q.PaymentReference != "":
		rows, err := l.run(ctx, Args{"reference": q.PaymentReference, "limit": int64(maxCandidates)}, selectByReference)
		return asIDs[checkout.ID](rows), len(rows) < maxCandidates, err
	case q.Email != "":
		return l.emailCandidates(ctx, q.Email)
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

// listStatement returns the statement for q. If there are candidates, it reads no other checkouts.
func listStatement(q checkout.Query, candidates ...checkout.ID) (Args, string) {
	args := Args{"cart": q.Cart[:], "customer": q.Customer, "order": q.OrderID, "state": string(q.State), "limit": int64(q.Limit)}
	where := ""
	if len(candidates) > 0 {
		args["ids"] = list(candidates)
		where += " AND id IN @ids"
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
	key, beyond, direction := "created_at", ">", ""
	if q.NewestFirst {
		beyond, direction = "<", " DESC"
	}
	if q.ByCompletion() {
		key = "completed_at"
		args["from"], args["before"] = completionRange(q)
	}
	if selective {
		key += " + 0" // or the planner may walk a whole index by time, to avoid sorting a few rows
	}
	if q.ByCompletion() {
		where += " AND " + key + " >= @from AND " + key + " < @before"
	}
	if q.After != nil {
		args["at"], args["id"] = q.After.Created, q.After.ID[:]
		where += " AND (" + key + ", id) " + beyond + " (@at, @id)"
	}
	return args, selectRows + "WHERE TRUE" + where + " ORDER BY " + key + direction + ", id" + direction + " LIMIT @limit"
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
