package postgres

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// awaitSummary waits until the summary of a ledger that expects no checkout is in use.
func (n node) awaitSummary() sqlledger.Polled {
	p := n.l.Polled()
	n.await("the ledger has a summary", func() bool { _, ok := p.AuditSummary(time.Now()); return ok })
	return p
}

func (n node) lease(at time.Time) int {
	events, err := n.l.Polled().Lease(n.Context(), at, at.Add(time.Minute), 10, 10)
	n.Check(err)
	return len(events)
}

func TestIdleNodeFindsTheWorkOfOthers(t *testing.T) {
	server := startServer(t)
	pooler := server.Bouncer(t, "pool_mode=transaction")
	idle, seller := open(t, pooler.URL("postgres"), Options{Lag: time.Hour}), open(t, server.URL, Options{})
	p := idle.awaitSummary()
	due := func(at time.Time) checkout.Due {
		d, err := p.Due(t.Context(), at, checkout.ID{}, 10)
		idle.Check(err)
		return d
	}

	o := ledgertest.Fresh("ann")
	seller.Open(o)
	now := time.Now().Add(time.Second)
	seller.Equal("events leased by the seller", seller.lease(now), 1)
	idle.await("the checkout is due to expire", func() bool { return due(o.Row.ExpiresAt).Expiry })
	idle.await("the event is counted", func() bool { s, _ := p.Stats(t.Context()); return s.Unsent == 1 })
	idle.Equal("events during the seller's lease", idle.lease(now), 0)
	idle.await("the event is taken over", func() bool { return idle.lease(now.Add(time.Minute)) == 1 })

	seller.Sell(o)
	idle.await("the sale is uncleared", func() bool { return len(due(now).Uncleared) == 1 })
	idle.await("the sale is retained", func() bool { return idle.stats().Retained == 1 })
}

func TestPollsSeeTheirOwnWritesAtOnce(t *testing.T) {
	n := open(t, startServer(t).URL, Options{})
	n.awaitSummary()
	n.Open(ledgertest.Fresh(""))
	n.Equal("events", n.lease(time.Now().Add(time.Second)), 1)
}

func TestAuditSummary(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL, Options{})
	p, now := n.awaitSummary(), time.Now().Add(time.Hour)
	audit := func() sqlledger.Audit {
		a, err := n.l.Audit(t.Context(), now, time.Minute)
		n.Check(err)
		n.l.Expect(a.Found)
		return a
	}
	agrees := func(want sqlledger.Audit) {
		t.Helper()
		var got sqlledger.Audit
		n.await("the summary is enough", func() (ok bool) { got, ok = p.AuditSummary(now); return ok })
		n.Equal("audit from the summary", got, want)
	}
	n.Buy(ledgertest.Fresh(""))
	n.Buy(ledgertest.Fresh(""))
	agrees(audit())

	execute(t, server.URL, truncate)
	n.await("a full audit is needed", func() bool { _, ok := p.AuditSummary(now); return !ok })
	lost := audit()
	n.Equal("ledgers with missing checkouts", len(lost.Missing), 1)
	agrees(lost)
}
