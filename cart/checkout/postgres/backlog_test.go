package postgres

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/internal/testutil/pgtest"
)

const (
	largeOrders = 60
	orderBytes  = 20_000
	thinLink    = largeOrders * orderBytes / 8 // bytes per second; one statement for all orders would take twice its timeout
)

// sellBacklog makes small sales and then large ones. Each has a payment attempt, so it can change after it was read.
func sellBacklog(t *testing.T, url string, small, large int) {
	t.Helper()
	seller := open(t, url, Options{})
	for i := range small + large {
		o := ledgertest.Fresh("")
		if i >= small {
			o.Row.Personal = append(o.Row.Personal, make([]byte, orderBytes)...)
		}
		seller.purchase(o)
	}
}

func TestBacklogOnAThinLink(t *testing.T) {
	for name, small := range map[string]int{"large orders": 0, "large orders after small ones": 40} {
		t.Run(name, func(t *testing.T) {
			server := startServer(t)
			sellBacklog(t, server.URL, small, largeOrders)
			link := pgtest.NewFirewall(t, server.URL)
			link.Throttle(thinLink)

			n := open(t, link.URL, Options{Lag: time.Hour})
			first, _ := n.l.HealthChecks()
			checked := false
			n.await("the follower has caught up", func() bool {
				if _, err := n.l.ID(t.Context()); err != nil {
					t.Fatalf("checkout stopped: %v", err)
				}
				passed, _ := n.l.HealthChecks()
				if n.l.Following() {
					return true
				}
				checked = passed != first
				return false
			})

			n.Equal("retained", n.stats().Retained, int64(small+largeOrders))
			n.Equal("a health check passed meanwhile", checked, true)
		})
	}
}

func TestRollbackDuringACatchUp(t *testing.T) {
	server := startServer(t)
	sellBacklog(t, server.URL, 0, 100)
	link := pgtest.NewFirewall(t, server.URL)
	link.Throttle(thinLink)
	n := open(t, link.URL, Options{Lag: time.Hour})

	own := n.Buy(ledgertest.Fresh(""))
	retained := n.stats().Retained
	n.await("older sales were retained after it", func() bool { return n.stats().Retained > retained+20 })
	earlier, _ := n.l.HealthChecks()
	n.await("a health check has seen the sale", func() bool {
		passed, _ := n.l.HealthChecks()
		return passed != earlier
	})

	execute(t, server.URL, fmt.Sprintf(`UPDATE cartd_ledger_checkouts SET state = 'open', decided_at = NULL WHERE id = '\x%x'`, own.Row.ID[:]))
	n.await("the sale is reinserted", func() bool { return n.stats().Reinstated > 0 })
}

func TestFollowerKeepsItsProgress(t *testing.T) {
	const backlog = largeOrders * orderBytes
	server := startServer(t)
	sellBacklog(t, server.URL, 0, largeOrders)
	link := pgtest.NewFirewall(t, server.URL)
	link.Throttle(thinLink)

	n := open(t, link.URL, Options{Lag: time.Hour})
	n.await("most of the backlog has arrived", func() bool { return link.Received() > backlog*3/4 })
	link.Forget()
	n.await("the follower has caught up", n.l.Following)

	n.Equal("retained", n.stats().Retained, int64(largeOrders))
	if got := link.Received(); got > backlog*8/5 {
		t.Errorf("read %d bytes for a backlog of %d", got, backlog)
	}
}

func TestBacklogOnAFastLink(t *testing.T) {
	const sales = 200
	server := startServer(t)
	sellBacklog(t, server.URL, sales, 0)
	countTrips(t, server.URL, func(t *testing.T, counter *pgtest.Counter) {
		n := open(t, counter.URL, Options{Lag: time.Hour})
		synctest.Wait()
		n.Equal("following without a pause", n.l.Following(), true)
		n.Equal("retained", n.stats().Retained, int64(sales))
	})
}
