package postgres

import (
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/internal/testutil/pgtest"
)

// onEachRoute runs a test against a server of its own, once directly and once through a pooler. A ledger keeps using one session.
func onEachRoute(t *testing.T, settings []string, test func(t *testing.T, server *pgtest.Server, url string)) {
	t.Parallel()
	t.Run("direct", func(t *testing.T) {
		server := startServer(t, settings...)
		test(t, server, server.URL+"&pool_max_conns=1")
	})
	t.Run("pooler", func(t *testing.T) {
		server := startServer(t, settings...)
		test(t, server, server.Bouncer(t, "pool_mode=transaction", "default_pool_size=1").URL("postgres"))
	})
}

func TestSaleSurvivesACrashOfAnAsynchronousServer(t *testing.T) {
	settings := []string{"synchronous_commit=off", "wal_writer_delay=10s", "wal_writer_flush_after=1GB"}
	onEachRoute(t, settings, func(t *testing.T, server *pgtest.Server, url string) {
		n := open(t, url, Options{Timeout: time.Minute})
		execute(t, server.URL, "CHECKPOINT")
		sold := n.Buy(ledgertest.Fresh("ann"))

		server.Kill(t)
		server.Restart(t)
		open(t, server.URL, Options{}).Refuse(sold.Rival(), sold)
	})
}

func TestWritesFollowTheServersCommitLevel(t *testing.T) {
	onEachRoute(t, nil, func(t *testing.T, server *pgtest.Server, url string) {
		n := open(t, url, Options{Timeout: time.Minute})
		for _, level := range []struct{ server, want string }{{"on", "on"}, {"off", "local"}, {"remote_apply", "remote_apply"}} {
			server.Reload(t, "synchronous_commit", level.server)
			server.RequireCommitLevel(t, level.want, "cartd_ledger_checkouts", "cartd_ledger_payments", "cartd_ledger_outbox")
			n.managedPurchase(offerWithHolds(1))
		}
	})
}

// The ledger's connection is opened while commits wait for a standby, and must not keep doing so.
func TestWaysOutOfALostStandby(t *testing.T) {
	onEachRoute(t, nil, func(t *testing.T, server *pgtest.Server, url string) {
		standby := server.Standby(t)
		server.Reload(t, "synchronous_standby_names", "*")
		n := open(t, url, Options{Timeout: time.Minute})
		n.Buy(ledgertest.Fresh("ann"))
		standby.Stop(t)

		for _, level := range []string{"local", "off"} {
			server.Reload(t, "synchronous_commit", level)
			n.Buy(ledgertest.Fresh(level))
		}

		server.Reload(t, "synchronous_commit", "on")
		standby.Restart(t)
		n.Buy(ledgertest.Fresh("bob"))

		standby.Stop(t)
		server.Reload(t, "synchronous_standby_names", "")
		n.Buy(ledgertest.Fresh("eve"))
	})
}
