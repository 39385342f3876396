package sqlledger

import (
	"context"
	"maps"
	"math"
	"time"

	"cartd/cart/checkout"
)

const (
	// ofCheckouts is redundant, but lets the planner use its index.
	orderTasks = "SELECT occurred_at AS since, subject AS checkout, CAST(0 AS BIGINT) AS attempt, '" + string(checkout.TaskOrderUndelivered) + "' AS kind, " +
		"'' AS reference, failure FROM cartd_ledger_outbox WHERE " + ofCheckouts + " AND type = '" + string(Completed) + "' " +
		"AND (tries > 0 OR occurred_at <= @late)"
	refundKind = "CASE WHEN withheld THEN '" + string(checkout.TaskRefundWithheld) + "' WHEN " + isRefunding + " THEN '" + string(checkout.TaskRefundProcessing) +
		"' ELSE '" + string(checkout.TaskRefundOwed) + "' END"
	refundTasks = "SELECT refund_since, checkout, attempt, " + refundKind + ", reference, '' FROM cartd_ledger_watches " +
		"WHERE due_at IS NOT NULL AND refund_since IS NOT NULL"
	fromTasks = " FROM (" + orderTasks + " UNION ALL " + refundTasks + ") AS tasks "
)

// Tasks implements [checkout.Reports].
func (l *Ledger) Tasks(ctx context.Context, q checkout.TaskQuery, now time.Time) (checkout.TaskPage, error) {
	args := Args{
		"late": millis(now.Add(-checkout.LateOrder)), "kind": string(q.Kind), "limit": int64(q.Limit + 1),
		"since": millis(q.After.Since), "id": q.After.Checkout[:], "attempt": int64(q.After.Attempt),
	}
	var t Transaction
	counted := t.add(args, "SELECT kind, count(*)"+fromTasks+"GROUP BY kind")

	var ofCheckout string
	if q.Checkout != (checkout.ID{}) {
		args = maps.Clone(args)
		args["checkout"] = q.Checkout[:]
		args["late"] = int64(math.MaxInt64)
		ofCheckout = " AND checkout = @checkout"
	}
	listed := t.add(args, `SELECT since, checkout, attempt, kind, reference, failure,
		(SELECT order_id FROM cartd_ledger_checkouts WHERE id = tasks.checkout)`+fromTasks+`
		WHERE (@kind = '' OR kind = @kind) AND (since, checkout, attempt) > (@since, @id, @attempt)`+ofCheckout+`
		ORDER BY since, checkout, attempt LIMIT @limit`)
	if err := l.db.Run(checkout.WithPriority(ctx, checkout.PriorityReport), t); err != nil {
		return checkout.TaskPage{}, err
	}
	page := checkout.TaskPage{More: len(listed.Rows) > q.Limit, Counts: make(map[checkout.TaskKind]int64)}
	for _, r := range counted.Rows {
		page.Counts[checkout.TaskKind(as[string](r[0]))] = as[int64](r[1])
	}
	for _, r := range listed.Rows[:min(len(listed.Rows), q.Limit)] {
		page.Tasks = append(page.Tasks, checkout.Task{
			TaskKey: checkout.TaskKey{Since: asTime(r[0]), Checkout: asID(r[1]), Attempt: int(as[int64](r[2]))},
			Kind:    checkout.TaskKind(as[string](r[3])), Reference: as[string](r[4]), Failure: as[string](r[5]), OrderID: as[string](r[6]),
		})
	}
	return page, nil
}
