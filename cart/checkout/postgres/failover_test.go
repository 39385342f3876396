package postgres

import (
	"errors"
	"flag"
	"fmt"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	basepg "cartd/internal/base/pg"
)

var lag = flag.Duration("lag", time.Hour, "database lag of the nodes in TestFailover, which fails with 0")

func TestFailover(t *testing.T) {
	primary := startServer(t)
	opts := Options{Lag: *lag}
	earlier := open(t, primary.URL, opts)
	paid, toErase := ledgertest.Fresh("ann"), earlier.Buy(ledgertest.Fresh("eve"))
	secondTab := paid.Rival()
	earlier.Open(paid)
	earlier.Open(secondTab)
	standby, pooler := primary.Standby(t), primary.Bouncer(t, "pool_mode=transaction", "server_login_retry=0")
	standby.Stop(t)

	seller, other := open(t, pooler.URL("postgres"), opts), open(t, primary.Either(standby), opts)
	seller.Sell(paid)
	unknown, erased := seller.Buy(ledgertest.Fresh("bob")), seller.Buy(ledgertest.Fresh("eve"))
	other.Erase("eve")
	want := []checkout.Row{other.Get(toErase), seller.Get(paid), seller.Get(unknown)}

	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	fresh := open(t, standby.URL, opts)
	sellAgain := func(n node) bool {
		_, soldBy, err := n.l.Sell(t.Context(), secondTab.Sale)
		if err == nil && soldBy != paid.Row.ID {
			t.Fatal("the second tab has bought the same units")
		}
		return err == nil
	}
	sellAgain(fresh) // before the seller can reach the new primary
	pooler.Lead(t, standby)
	for _, n := range []node{other, fresh, seller} {
		n.await("checkouts resume", func() bool { return sellAgain(n) })
	}
	fresh.Equal("sales", []checkout.Row{fresh.Get(toErase), fresh.Get(paid), fresh.Get(unknown)}, want)
	fresh.WantAnonymous(erased)
	fresh.Refuse(unknown.Rival(), unknown)
	// If the other node read the sales before the primary died, it reinserts them before the seller can.
	a, b := seller.stats(), other.stats()
	seller.Equal("reinstated, sold twice, to be cleared", []int64{a.Reinstated + b.Reinstated, a.SoldTwice + b.SoldTwice, a.Uncleared}, []int64{3, 0, 4})
}

func TestFailoverAfterTheSellerEnded(t *testing.T) {
	for _, survivor := range []string{"peer", "successor"} {
		t.Run(survivor, func(t *testing.T) {
			primary := startServer(t)
			seller := open(t, primary.URL, Options{}) // retains nothing
			paid, cancelled, toErase := ledgertest.Fresh("ann"), ledgertest.Fresh("bob"), ledgertest.Fresh("eve")
			paid.Sale.Now = paid.Sale.Now.Add(-2 * time.Hour) // retention must not depend on the seller's clock
			seller.Open(paid)
			seller.Open(cancelled)
			standby := primary.Standby(t)
			standby.Stop(t)

			start := sync.OnceValue(func() node { return open(t, primary.Either(standby), Options{Lag: time.Hour}) })
			retains := func(want int64) {
				start().await("the seller's changes are retained", func() bool { return start().stats().Retained == want })
			}
			seller.Buy(toErase)
			if survivor == "peer" {
				retains(1) // the sale is retained with the customer's email address
			}
			seller.Sell(paid)
			seller.Cancel(cancelled)
			seller.Erase("eve")
			want := []checkout.Row{seller.Get(paid), seller.Get(cancelled)}
			retains(4)

			primary.Kill(t)
			standby.Restart(t)
			standby.Promote(t)
			n := start()
			n.Equal("events: two openings, two sales and a cancellation", n.stats().Unsent, int64(5))
			n.Equal("checkouts", []checkout.Row{n.Get(paid), n.Get(cancelled)}, want)
			n.Refuse(paid.Rival(), paid)
			n.WantAnonymous(toErase)
			next := open(t, standby.URL, Options{Lag: time.Hour})
			next.await("all is retained for the next failover", func() bool { return next.stats().Retained == 4 })
		})
	}
}

func TestLostCancellation(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL, Options{Lag: time.Hour})
	cancelled, erased := ledgertest.Fresh("bob"), ledgertest.Fresh("eve")
	for _, o := range []ledgertest.Offer{cancelled, erased} {
		n.Open(o)
		n.Cancel(o)
	}
	n.Erase("eve")
	execute(t, server.URL, "UPDATE cartd_ledger_checkouts SET state = 'open'")
	n.await("the cancellation is reinstated", func() bool { return n.stats().Reinstated == 1 })
	head, _ := n.Sell(cancelled)
	n.Equal("state after a completion", head.State, checkout.Cancelled)
	n.Equal("erased checkout", n.Get(erased), checkout.Row{})
}

func TestLossOnTheSameServer(t *testing.T) {
	server := startServer(t)
	brief := open(t, server.URL, Options{Lag: time.Millisecond})
	forgotten := brief.Buy(ledgertest.Fresh(""))
	brief.await("the sale is released after the lag", func() bool { return brief.stats().Retained == 0 })
	execute(t, server.URL, "UPDATE cartd_ledger_checkouts SET decided_at = decided_at - INTERVAL '2 hours'") // too old for the next node

	n := open(t, server.URL, Options{Lag: time.Hour})
	sold := n.Buy(ledgertest.Fresh(""))
	execute(t, server.URL, fmt.Sprintf(`%s; INSERT INTO cartd_ledger_sold VALUES ('\x%x', 'another', 0)`, truncate, sold.Sale.Keys[1]))
	n.await("the double sale is reported", func() bool { return n.stats().SoldTwice == 1 })

	before, err := n.l.ID(t.Context())
	n.Check(err)
	execute(t, server.URL, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	n.await("an empty database has the sale", func() bool { return n.stats().Reinstated == 2 })
	n.Refuse(sold.Rival(), sold)
	_, err = n.l.Get(t.Context(), forgotten.Row.ID)
	n.Equal("error for a sale that was no longer retained", err, checkout.ErrIncomplete)
	if id, err := n.l.ID(t.Context()); err != nil || id == before {
		t.Errorf("the id of the new ledger: %q, %v", id, err)
	}
}

// A pooler may switch to another server between two health checks.
func TestGuard(t *testing.T) {
	pg := startServer(t)
	n, o := open(t, pg.URL, Options{}), ledgertest.Fresh("")
	n.Open(o)
	db, err := basepg.Open(pg.URL, basepg.DBOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s, _, err := (&watched{db: db, hasTimelines: true}).identify(t.Context())
	n.Check(err)
	pg.Stop(t)
	pg.Restart(t)
	n.await("the guard rejects the transaction", func() bool {
		_, _, err := sqlledger.New(s, sqlledger.Options{}, nil).Sell(t.Context(), o.Sale)
		return err == nil || errors.Is(err, errOtherServer)
	})
	n.Equal("sales", n.stats().Uncleared, int64(0))
}

// A checkout that was opened long ago and has just been paid is both the witness and a retained sale.
func TestReinsertedWitnessHidesNoLoss(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL, Options{Lag: time.Hour})
	n.sellWitness()
	execute(t, server.URL, truncate)
	n.await("the sale is reinstated", func() bool { return n.stats().Reinstated == 1 })
	n.Equal("losses", len(n.audit().Missing), 1)
}

// sellWitness completes a checkout that is old enough to be the witness.
func (n node) sellWitness() {
	n.Helper()
	o := ledgertest.Fresh("")
	o.Row.CreatedAt = o.Row.CreatedAt.Add(-2 * time.Hour)
	n.Buy(o)
	n.Equal("witness", checkout.ID(n.audit().Found.Witness.Checkout), o.Row.ID)
}

// audit audits the ledger and expects the result from then on, as a node does.
func (n node) audit() sqlledger.Audit {
	n.Helper()
	result, err := n.l.Audit(n.Context(), time.Now(), time.Hour)
	n.Check(err)
	n.l.Expect(result.Found)
	return result
}
