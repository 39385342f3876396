package postgres

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/hold"
	"cartd/internal/testutil/holdtest"
)

var shoe = holdtest.Of("sku:SHOE")

func (n node) wantShoes(sold, pending int64) {
	n.Helper()
	usage, err := n.l.HoldUsage(n.Context(), hold.HashOf("sku:SHOE"))
	n.Check(err)
	n.Equal("usage", usage, hold.Usage{Sold: sold, Pending: pending})
}

func TestFailoverKeepsHolds(t *testing.T) {
	primary := startServer(t)
	earlier := open(t, primary.URL, Options{})
	// Each quantity is a power of two, so a sum shows which checkouts count.
	paid, failed := earlier.Reserve(holdtest.Fresh("", shoe(1, 99))), earlier.Reserve(holdtest.Fresh("", shoe(2, 99)))
	standby := primary.Standby(t)
	standby.Stop(t)

	n := open(t, primary.Either(standby), Options{Lag: time.Hour})
	n.Sell(paid)
	n.FailPayment(failed, 1)
	n.Buy(holdtest.Fresh("", shoe(4, 99)))
	n.Reserve(holdtest.Fresh("", shoe(8, 99)))

	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	n.await("checkouts resume", func() bool {
		_, err := n.l.HoldUsage(t.Context(), hold.Hash{})
		return err == nil
	})
	n.wantShoes(5, 8)
}

// The test's transaction blocks all writes and row locks in the ledger, but no reads.
func TestSoldOutKeyIsRefusedByARead(t *testing.T) {
	pg := startServer(t)
	n := open(t, pg.URL, Options{})
	n.Buy(holdtest.Fresh("", shoe(1, 1)))
	late := holdtest.Fresh("", shoe(1, 1))
	n.Open(late)

	blocker, err := pgx.Connect(t.Context(), pg.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { n.Check(blocker.Close(t.Context())) }()
	_, err = blocker.Exec(t.Context(), `BEGIN; LOCK cartd_ledger_checkouts, cartd_ledger_carts, cartd_ledger_turns, cartd_ledger_sold,
		cartd_ledger_payments, cartd_ledger_reservations, cartd_ledger_holds, cartd_ledger_hold_counters IN EXCLUSIVE MODE`)
	n.Check(err)
	_, errStart := n.l.StartPayment(t.Context(), late.Sale)
	for _, err := range []error{errStart, n.l.CheckHolds(t.Context(), late.Sale.Holds, nil)} {
		if _, refused := errors.AsType[*hold.UnavailableError](err); !refused {
			t.Errorf("got %v, want a refusal", err)
		}
	}
}

// A transaction that writes or locks a row uses up a transaction id.
func TestLatecomersWriteNothing(t *testing.T) {
	pg := startServer(t, "autovacuum=off")
	n := open(t, pg.URL, Options{Tracer: costTracer{}})
	opened := holdtest.Fresh("", shoe(1, 1))
	n.Open(opened)
	n.Buy(holdtest.Fresh("", shoe(1, 1)))

	nextID := func() (id int64) {
		n.Check(n.l.w.queryRow(t.Context(), "SELECT txid_snapshot_xmax(txid_current_snapshot())", &id))
		return id
	}
	before := nextID()

	const latecomers = 20
	var opening, paying cost
	for range latecomers {
		late := holdtest.Fresh("", shoe(1, 1))
		late.Key = ledgertest.NewID()
		_, errOpen := n.l.Insert(context.WithValue(t.Context(), costTracer{}, &opening), late.CheckedOpening())
		_, errStart := n.l.StartPayment(context.WithValue(t.Context(), costTracer{}, &paying), opened.Sale)
		for _, err := range []error{errOpen, errStart} {
			if _, refused := errors.AsType[*hold.UnavailableError](err); !refused {
				t.Fatalf("got %v, want a refusal", err)
			}
		}
	}
	n.Equal("used transaction ids", nextID()-before, int64(0))
	n.Equal("round trips of openings and attempts", []int{opening.Trips, paying.Trips}, []int{latecomers, 2 * latecomers})
}

func TestOpeningOfASoldOutProductOnlyReads(t *testing.T) {
	n := open(t, startServer(t).URL, Options{Tracer: costTracer{}})
	measure := func(wanted hold.Hold) (c cost, err error) {
		_, err = n.l.Insert(context.WithValue(t.Context(), costTracer{}, &c), holdtest.Fresh("", wanted).CheckedOpening())
		return c, err
	}
	refuse := func(wanted hold.Hold) cost {
		c, err := measure(wanted)
		if _, refused := errors.AsType[*hold.UnavailableError](err); !refused {
			t.Fatalf("got %v, want a refusal", err)
		}
		return c
	}
	tripsOfBuyer := func() int {
		c, err := measure(shoe(1, 1))
		n.Check(err)
		return c.Trips
	}

	refuse(shoe(2, 1))
	n.Equal("round trips after somebody wanted too many", tripsOfBuyer(), 1)

	paying := n.Reserve(holdtest.Fresh("", shoe(1, 1)))
	var check cost
	_ = n.l.CheckHolds(context.WithValue(t.Context(), costTracer{}, &check), paying.Sale.Holds, nil)
	n.Equal("cost of a latecomer", refuse(shoe(1, 1)), check)

	n.FailPayment(paying, 1)
	n.Equal("round trips once the product is back", []int{tripsOfBuyer(), tripsOfBuyer()}, []int{2, 1})
}

// A role without the tables behaves like an older release: it neither takes, releases nor settles holds.
func TestNodeWithoutTheTablesForHolds(t *testing.T) {
	pg := startServer(t)
	owner := open(t, pg.URL, Options{})
	paid, failed := owner.Reserve(holdtest.Fresh("", shoe(1, 99))), owner.Reserve(holdtest.Fresh("", shoe(2, 99)))
	unpaid := holdtest.Fresh("", shoe(4, 99))
	owner.Open(unpaid)
	execute(t, pg.URL, `CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;
		REVOKE ALL ON cartd_ledger_holds FROM shop`)
	n := open(t, strings.Replace(pg.URL, "cartd@", "shop@", 1), Options{})

	_, errStart := n.l.StartPayment(t.Context(), unpaid.Sale)
	_, _, errSell := n.l.Sell(t.Context(), unpaid.Sale)
	_, errOpen := n.l.Insert(t.Context(), holdtest.Fresh("", unpaid.Sale.Holds...).CheckedOpening())
	for _, err := range []error{errOpen, errStart, errSell, n.l.CheckHolds(t.Context(), unpaid.Sale.Holds, nil)} {
		n.Equal("the error", err, hold.ErrNoTables)
	}
	n.Buy(ledgertest.Fresh(""))
	n.FailPayment(failed, 1)
	head, _ := n.Sell(paid)
	n.Equal("state of a pending checkout", head.State, checkout.Completed)
	owner.wantShoes(0, 3)

	_, err := owner.l.Purge(t.Context(), time.Now(), 100)
	owner.Check(err)
	owner.wantShoes(1, 0)
}
