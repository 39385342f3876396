package postgres

import (
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/postgres"
)

var lag = flag.Duration("lag", time.Hour, "of the nodes in TestFailover, which fails with 0")

func TestFailover(t *testing.T) {
	primary := startServer(t)
	opts := Options{Lag: *lag}
	earlier := open(t, primary.URL, opts)
	paid, hers := ledgertest.Fresh("ann"), earlier.Buy(ledgertest.Fresh("eve"))
	secondTab := paid.Rival()
	earlier.Open(paid)
	earlier.Open(secondTab)
	standby, pooler := primary.Standby(t), primary.Bouncer(t, "pool_mode=transaction", "server_login_retry=0")
	standby.Stop(t)

	seller, other := open(t, pooler.URL("postgres"), opts), open(t, primary.Either(standby), opts)
	seller.Sell(paid)
	unknown, erased := seller.Buy(ledgertest.Fresh("bob")), seller.Buy(ledgertest.Fresh("eve"))
	other.Erase("eve")
	want := []checkout.Row{other.Get(hers), seller.Get(paid), seller.Get(unknown)}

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
	sellAgain(fresh) // before the seller has a way to the new primary
	pooler.Lead(t, standby)
	for _, n := range []node{other, fresh, seller} {
		n.await("checkouts go on", func() bool { return sellAgain(n) })
	}
	fresh.Equal("sales", []checkout.Row{fresh.Get(hers), fresh.Get(paid), fresh.Get(unknown)}, want)
	fresh.WantAnonymous(erased)
	fresh.Refuse(unknown.Rival(), unknown)
	z := seller.stats()
	seller.Equal("reinstated, sold twice, to be cleared", []int64{z.Reinstated, z.SoldTwice, z.Uncleared}, []int64{3, 0, 4})
}

func TestLossOnTheSameServer(t *testing.T) {
	server := startServer(t)
	brief := open(t, server.URL, Options{Lag: time.Millisecond})
	forgotten := brief.Buy(ledgertest.Fresh(""))
	brief.await("it is let go after the lag", func() bool { return brief.stats().Retained == 0 })

	n := open(t, server.URL, Options{Lag: time.Hour})
	sold := n.Buy(ledgertest.Fresh(""))
	execute(t, server.URL, fmt.Sprintf(`%s; INSERT INTO ledger_sold VALUES ('\x%x', 'another', 0)`, truncate, sold.Sale.Keys[1]))
	n.await("what was sold twice is reported", func() bool { return n.stats().SoldTwice == 1 })

	before, err := n.l.ID(t.Context())
	n.Check(err)
	execute(t, server.URL, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	n.await("an empty database has the sale", func() bool { return n.stats().Reinstated == 2 })
	n.Refuse(sold.Rival(), sold)
	n.Equal("what was let go", n.Get(forgotten), checkout.Row{})
	if id, err := n.l.ID(t.Context()); err != nil || id == before {
		t.Errorf("the id of the new ledger: %q, %v", id, err)
	}
}

// A pooler may lead to another server between two looks.
func TestGuard(t *testing.T) {
	pg := startServer(t)
	n, o := open(t, pg.URL, Options{}), ledgertest.Fresh("")
	n.Open(o)
	db, err := store.NewSidecar(pg.URL, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	s, _, err := (&watched{db: db, hasTimelines: true}).identify(t.Context())
	n.Check(err)
	pg.Stop(t)
	pg.Restart(t)
	n.await("the guard refuses", func() bool {
		_, _, err := sqlledger.New(s, sqlledger.Options{}, nil).Sell(t.Context(), o.Sale)
		return err == nil || errors.Is(err, errOtherServer)
	})
	n.Equal("sales", n.stats().Uncleared, int64(0))
}
