package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// promotedLedger is a ledger that is writable on two servers. The promoted one has no record of use.
type promotedLedger struct {
	old, promoted *pgtest.Server
	seed          *Node // lists both servers, and uses the old one
}

func startPromotedLedger(t *testing.T) promotedLedger {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	old := pgtest.Start(t)
	promoted := old.Standby(t)
	c := regionConfig(t, old.Either(promoted)) // the carts' tables include the record of use
	c.Checkout.LedgerTimeout = 10 * time.Second
	c.DatabaseLag = time.Second
	seed := mustStart(t, c)
	awaitSelling(t, seed)

	await(t, "the standby has the record of the old timeline", func() bool {
		timelines, _ := pgtest.Count(promoted.URL, "cartd_timelines") // 0 until the table has arrived
		checkouts, _ := pgtest.Count(promoted.URL, "cartd_ledger_checkouts")
		return timelines > 0 && checkouts > 0
	})
	promoted.Promote(t)
	return promotedLedger{old: old, promoted: promoted, seed: seed}
}

func awaitSelling(t *testing.T, n *Node) {
	t.Helper()
	await(t, "a checkout opens", func() bool { return openCheckout(t, n) == http.StatusCreated })
}

func wantServerInUse(t *testing.T, n *Node, server *pgtest.Server) {
	t.Helper()
	await(t, "the node finds the other server", func() bool { return len(n.sales.shared.Rivals()) == 1 })
	if got := n.sales.shared.Rivals()[0].InUse; !strings.HasPrefix(got, server.Dir()) {
		t.Errorf("the node uses %s, want %s", got, server.Dir())
	}
}

func TestMemberOnAPromotedLedgerBlocksCheckout(t *testing.T) {
	for _, stopped := range []string{"old primary", "promoted server"} {
		t.Run("until the "+stopped+" is stopped", func(t *testing.T) {
			l := startPromotedLedger(t)
			byName := startWithLedger(t, l.seed, l.promoted.URL, time.Second)
			awaitSelling(t, byName)
			awaitSummary(t, status.AtRisk, "the ledger has two primaries; stop "+l.old.Dir(), l.seed)

			started := startWithLedger(t, l.seed, l.old.Either(l.promoted), time.Second)
			await(t, "the new node reports the conflict", func() bool {
				if openCheckout(t, started) == http.StatusCreated {
					t.Fatal("a node that has just started opens a checkout on the old primary")
				}
				return started.checkoutStatus().Refusal != ""
			})
			for _, n := range []*Node{l.seed, started} {
				if got := openCheckout(t, n); got != http.StatusServiceUnavailable {
					t.Errorf("opening a checkout on the old primary got %d, want 503", got)
				}
				wantServerInUse(t, n, l.old)
			}

			if stopped == "old primary" {
				l.old.Stop(t)
			} else {
				l.promoted.Stop(t)
			}
			awaitSelling(t, l.seed)
			awaitSelling(t, started)
		})
	}
}

func TestDrillOnAPromotedLedgerBlocksNothing(t *testing.T) {
	l := startPromotedLedger(t)
	awaitSelling(t, mustStart(t, ledgerConfig(t, l.promoted.URL, time.Second)))
	byName := startWithLedger(t, l.seed, l.old.URL, time.Second)
	started := startWithLedger(t, l.seed, l.old.Either(l.promoted), time.Second)
	awaitSelling(t, byName)

	for _, n := range []*Node{l.seed, started} {
		wantServerInUse(t, n, l.old)
		awaitSelling(t, n)
		if err := n.sales.gate.compare(); err != nil {
			t.Error(err)
		}
	}
}

func TestRestartBesideOnlyAnOldPrimary(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	old := pgtest.Start(t)
	promoted := old.Standby(t)
	both := old.Either(promoted)
	c := regionConfig(t, both)
	c.DataDir, c.HasDataDir = t.TempDir(), true
	c.Checkout.LedgerTimeout = 10 * time.Second

	n := mustStart(t, c)
	restart := func(databaseURL string) {
		t.Helper()
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
		c.DatabaseURL = databaseURL
		n = mustStart(t, c)
	}
	awaitSelling(t, n)
	await(t, "the standby has the checkout", func() bool {
		checkouts, _ := pgtest.Count(promoted.URL, "cartd_ledger_checkouts") // 0 until the table has arrived
		return checkouts > 0
	})

	old.Kill(t)
	promoted.Promote(t)
	awaitSelling(t, n)
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	promoted.Stop(t)
	old.Restart(t)

	n = mustStart(t, c)
	refuses := func(err error) bool { return err != nil && strings.Contains(err.Error(), "to accept their loss") }
	await(t, "the node refuses the old primary", func() bool {
		_, err := n.sales.ledger.ID(t.Context())
		return refuses(err) && refuses(n.databaseErr())
	})

	for _, url := range []string{old.URL, both} { // as in the runbook
		restart(url)
		awaitSelling(t, n)
	}
}
