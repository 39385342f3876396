package postgres

import (
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func TestRelievedProcess(t *testing.T) {
	server := startServer(t)
	n, other := open(t, server.URL, Options{Lag: time.Hour}), open(t, server.URL, Options{})
	n.await("a new process follows", n.l.Following)
	n.l.SetFollower(false)
	other.Erase("", ledgertest.NewID())
	n.await("a read that may have begun earlier has ended", func() bool { return n.stats().Retained == 1 })

	own, foreign := n.Buy(ledgertest.Fresh("eve")), other.Buy(ledgertest.Fresh(""))
	other.Erase("eve")
	n.await("the erasure is retained", func() bool { return n.stats().Retained >= 3 })
	n.Equal("retained: two erasures and the process's own sale", n.stats().Retained, int64(3))
	n.Equal("following", n.l.Following(), false)

	n.awaitCheck()
	execute(t, server.URL, "UPDATE cartd_ledger_checkouts SET decided_at = decided_at - INTERVAL '30 minutes'")
	n.await("the process takes the changed times for a rollback, and waits", func() bool {
		_, noticed := n.l.HealthChecks()
		n.l.Resume(noticed)
		return noticed.At != 0
	})
	n.l.SetFollower(true)
	n.await("the process follows again", n.l.Following)
	n.awaitCheck()
	execute(t, server.URL, truncate)
	n.await("both sales are reinserted", func() bool { return n.stats().Reinstated == 2 })
	n.Refuse(foreign.Rival(), foreign)
	n.WantAnonymous(own)

	server.Kill(t)
	n.await("a process without the ledger does not count as following", func() bool { return !n.l.Following() })
}

func TestRelievedProcessSendsWaitingEvents(t *testing.T) {
	n, o := open(t, startServer(t).URL, Options{}), ledgertest.Fresh("")
	n.l.SetFollower(false)
	n.Open(o)
	due := o.Row.CreatedAt
	n.await("a new event is left to the followers", func() bool { // without a recent summary, any process leases it
		_, err := n.l.ResendAll(t.Context(), sqlledger.EventFilter{}, due)
		return err == nil && n.lease(due) == 0
	})
	n.await("the event is leased", func() bool { return n.lease(due.Add(2*time.Second)) == 1 })
}

// awaitCheck waits until a health check that began after the call has passed.
func (n node) awaitCheck() {
	for range 2 {
		before, _ := n.l.HealthChecks()
		n.await("a check passes", func() bool {
			passed, _ := n.l.HealthChecks()
			return passed != before
		})
	}
}
