package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// tasks reads all tasks of a kind, one a page.
func (s shop) tasks(kind checkout.TaskKind, now time.Time) (all []checkout.Task, counts map[checkout.TaskKind]int64) {
	s.Helper()
	q := checkout.TaskQuery{Kind: kind, Limit: 1}
	for {
		page, err := s.l.Tasks(s.Context(), q, now)
		s.Check(err)
		all = append(all, page.Tasks...)
		if !page.More {
			return all, page.Counts
		}
		q.After = page.Tasks[0].TaskKey
	}
}

func TestUndeliveredOrderIsATask(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		sold := s.Get(s.Buy(ledgertest.Fresh("")))
		now := sold.CompletedAt
		order := checkout.Task{TaskKey: checkout.TaskKey{Since: now, Checkout: sold.ID}, Kind: checkout.TaskOrderUndelivered, OrderID: sold.OrderID}
		expect := func(when string, at time.Time, retrying int64, cause string, want ...checkout.Task) {
			t.Helper()
			got, _ := s.tasks("", at)
			s.Equal("tasks "+when, got, want)
			stats, err := s.l.Stats(t.Context())
			s.Check(err)
			s.Equal("retries "+when, []any{stats.Retrying, stats.RetryCause}, []any{retrying, cause})
		}
		settleAll := func(o sqlledger.Outcome) {
			for _, e := range s.undelivered() {
				o.ID, o.Lease = e.ID, e.Due
				s.Check(s.l.Settle(t.Context(), []sqlledger.Outcome{o}))
			}
		}
		expect("at first", now, 0, "")
		for id, want := range map[checkout.ID][]checkout.Task{sold.ID: {order}, {1}: nil} {
			page, err := s.l.Tasks(t.Context(), checkout.TaskQuery{Checkout: id, Limit: 10}, now)
			s.Check(err)
			s.Equal("the tasks of one checkout", page.Tasks, want)
			s.Equal("the number of kinds", len(page.Counts), 0)
		}
		expect("without a sender", now.Add(checkout.LateOrder), 0, "", order)

		order.Failure = "status 403"
		settleAll(sqlledger.Outcome{Progress: sqlledger.Progress{Tries: 1, Failure: order.Failure, Due: now}})
		expect("after a failure", now, 2, order.Failure, order)
		settleAll(sqlledger.Outcome{Progress: sqlledger.Progress{Tries: 10, Failure: order.Failure}})
		expect("after the last retry", now, 0, "", order)
		settleAll(sqlledger.Outcome{Delivered: true})
		expect("after the delivery", now.Add(checkout.LateOrder), 0, "")
	})
}

func TestOpenRefundsAreTasks(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s := open(t)
		s.watched(ledgertest.Fresh(""))
		lost, twice := s.watched(ledgertest.Fresh("")), s.watched(ledgertest.Fresh(""))
		now := twice.Sale.Now
		s.retryWatched(twice)
		s.Cancel(twice)
		s.query(sqlledger.Args{"id": lost.Row.ID[:]}, "DELETE FROM cartd_ledger_checkouts WHERE id = @id")
		lost.Sale.Now = now.Add(-time.Hour)
		s.refund(lost, 1)
		s.refund(twice, 1)
		s.refund(twice, 2)
		const refunding = true
		s.Check(s.l.RecordProcessing(t.Context(), twice.Row.ID, 2, refunding, now))

		want := []checkout.Task{
			{TaskKey: checkout.TaskKey{Since: lost.Sale.Now, Checkout: lost.Row.ID, Attempt: 1}, Kind: checkout.TaskRefundWithheld, Reference: "pay 1"},
			{TaskKey: checkout.TaskKey{Since: now, Checkout: twice.Row.ID, Attempt: 1}, Kind: checkout.TaskRefundOwed, Reference: "pay 1"},
			{TaskKey: checkout.TaskKey{Since: now, Checkout: twice.Row.ID, Attempt: 2}, Kind: checkout.TaskRefundProcessing, Reference: "pay 2"},
		}
		got, _ := s.tasks("", now)
		s.Equal("all tasks", got, want)
		for _, only := range want {
			got, counts := s.tasks(only.Kind, now)
			s.Equal("tasks of one kind", got, []checkout.Task{only})
			s.Equal("counts", counts, map[checkout.TaskKind]int64{checkout.TaskRefundWithheld: 1, checkout.TaskRefundOwed: 1, checkout.TaskRefundProcessing: 1})
		}
		s.endWatches(twice.Row.ExpiresAt)
		got, _ = s.tasks("", now)
		s.Equal("tasks at the end", len(got), 0)
	})
}
