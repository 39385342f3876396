package postgres

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/internal/testutil/holdtest"
)

// cost counts round trips, and statements including BEGIN and COMMIT.
type cost struct{ Trips, Statements int }

// costTracer adds each batch to the cost in its context, and so ignores health checks.
type costTracer struct{}

func (costTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, d pgx.TraceBatchStartData) context.Context {
	if c, ok := ctx.Value(costTracer{}).(*cost); ok {
		c.Trips++
		c.Statements += d.Batch.Len()
	}
	return ctx
}

func (costTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (costTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)     {}
func (costTracer) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}
func (costTracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)     {}

func offerWithHolds(count int) ledgertest.Offer {
	holds := make([]hold.Hold, count)
	for i := range holds {
		holds[i] = holdtest.Of(strconv.Itoa(i))(1, hold.MaxAmount)
	}
	o := holdtest.Fresh("", holds...)
	o.Key = ledgertest.NewID()
	return o
}

// purchase makes the ledger calls of an opening and of the clients' pay. TestLedgerRoundTrips in test/bench checks that a node
// makes no others.
func (n node) purchase(o ledgertest.Offer) (total cost) {
	n.Helper()
	ctx, id := context.WithValue(n.Context(), costTracer{}, &total), o.Row.ID
	check := func(_ any, err error) { n.Check(err) }
	carts := []rules.ID{o.Row.Cart}
	check(n.l.Survey(ctx, checkout.Inquiry{Key: o.Key, Keys: o.Sale.Keys, Carts: carts, Now: o.Sale.Now}))
	check(n.l.Insert(ctx, o.CheckedOpening()))
	check(n.l.Get(ctx, id))
	check(n.l.SoldBy(ctx, []checkout.Row{o.Row}))
	check(n.l.Get(ctx, id))
	check(n.l.StartPayment(ctx, o.Sale))
	_, changed, errReference := n.l.TryPaymentReference(ctx, id, 1, "pay-1")
	check(n.l.Get(ctx, id))
	head, _, errSale := n.l.Sell(ctx, o.Sale)
	n.Check(errors.Join(errReference, errSale))
	n.Equal("reference stored, and state", []any{changed, head.State}, []any{true, checkout.Completed})
	return total
}

// findObstacles makes the ledger calls with which a request for obstacles finds a cart's pending payment.
func (n node) findObstacles(paying ledgertest.Offer) {
	n.Helper()
	cart := paying.Row.Cart
	_, err := n.l.BeingPaid(n.Context(), []rules.ID{cart}, paying.Sale.Now)
	n.Check(err)
	rows, _, err := n.l.List(n.Context(), checkout.Query{Cart: cart, PaymentState: checkout.PaymentPending, Limit: 10})
	n.Check(err)
	n.Equal("pending checkouts", len(rows), 1)
}

func TestCostOfAPurchase(t *testing.T) {
	n := open(t, startServer(t).URL, Options{Tracer: costTracer{}, Timeout: time.Minute})
	for holds, want := range map[int]cost{0: {9, 45}, 1: {9, 57}, 1000: {9, 57}} {
		n.Equal(strconv.Itoa(holds)+" holds", n.purchase(offerWithHolds(holds)), want)
	}
}

// A launch can fill the tables long before they are analyzed again. The cached plans of a sale, and of a request for
// obstacles, must not scan them.
func TestPlansSurviveGrowth(t *testing.T) {
	server := startServer(t, "autovacuum=off", "shared_preload_libraries=pg_stat_statements")
	for name, analyzedSales := range map[string]int{"unanalyzed": -1, "empty": 0, "one": 1, "few": 20} {
		t.Run(name, func(t *testing.T) {
			url := server.Database(t, name)
			n := open(t, url+"&pool_max_conns=1", Options{})
			for range analyzedSales {
				n.managedPurchase(offerWithHolds(1))
			}
			if analyzedSales >= 0 {
				execute(t, url, "VACUUM ANALYZE")
			}
			work := func() {
				n.purchase(offerWithHolds(1))
				paying := n.Reserve(offerWithHolds(1))
				n.findObstacles(paying)
				n.FailPayment(paying, 1)
				n.managedPurchase(offerWithHolds(1))
				n.refundLatePayment()
			}
			for range 6 {
				work()
			}
			execute(t, url, `CREATE TEMP TABLE ids AS SELECT decode(md5(n::TEXT), 'hex') AS id FROM generate_series(1, 15000) AS n;
				INSERT INTO cartd_ledger_carts SELECT id, 1 FROM ids;
				INSERT INTO cartd_ledger_checkouts SELECT id, id, NULL, 'open', NULL, id, 1, 1e15 FROM ids;
				INSERT INTO cartd_ledger_offers SELECT id, id FROM ids;
				INSERT INTO cartd_ledger_openings SELECT id, id, TRUE, 1e15 FROM ids;
				INSERT INTO cartd_ledger_sold SELECT id, id, 1 FROM ids;
				INSERT INTO cartd_ledger_turns SELECT id, id, 0, 1 FROM ids;
				INSERT INTO cartd_ledger_payments SELECT id, 1, 0, 0, 1, 0, '' FROM ids;
				INSERT INTO cartd_ledger_reservations SELECT id, id, 1, 1e15 FROM ids;
				INSERT INTO cartd_ledger_watches SELECT id, 1, 1, 1e15, '', '', 1e15, NULL, FALSE, NULL, FALSE FROM ids;
				INSERT INTO cartd_ledger_processing SELECT id, 1, 1, FALSE FROM ids;
				INSERT INTO cartd_ledger_holds SELECT id, id, 1, FALSE FROM ids;
				INSERT INTO cartd_ledger_hold_counters SELECT id, 1 FROM ids;
				CREATE EXTENSION pg_stat_statements; SELECT pg_stat_statements_reset()`)
			work()
			execute(t, url, `DO $$ DECLARE scans TEXT := (SELECT string_agg(shared_blks_hit / calls || ' blocks: ' || query, E'\n')
					FROM pg_stat_statements WHERE query LIKE '%cartd_ledger%' AND query NOT LIKE 'SELECT now()%' -- the health check
						AND shared_blks_hit + shared_blks_read > 70 * calls);
				BEGIN ASSERT scans IS NULL, scans; END $$`)
		})
	}
}

func TestSerializableDefaultIsIgnored(t *testing.T) {
	server := startServer(t, "default_transaction_isolation=serializable")
	n := open(t, server.URL, Options{})
	execute(t, server.URL, "ALTER TABLE cartd_ledger_hold_counters ADD CHECK (current_setting('transaction_isolation') = 'read committed')")
	n.purchase(offerWithHolds(1))
}

func TestReloadDoesNotChangeTheIsolationLevel(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL+"&pool_max_conns=1", Options{})
	execute(t, server.URL, "ALTER TABLE cartd_ledger_hold_counters ADD CHECK (current_setting('transaction_isolation') = 'read committed')")
	execute(t, server.URL, "ALTER SYSTEM SET default_transaction_isolation = 'repeatable read'")
	execute(t, server.URL, "SELECT pg_reload_conf()")
	for range 5 { // the signal reaches the session soon after
		n.purchase(offerWithHolds(1))
	}
}
