package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/ops/status"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// nowhere is a URL at which no server listens.
const nowhere = "postgres://cartd@127.0.0.1:1/cartd?sslmode=disable"

// wantHeld waits until the node has joined, and checks that it has never been ready because of its database or its ledger.
func wantHeld(t *testing.T, n *Node, what string) {
	t.Helper()
	await(t, "the node has joined, and names the "+what, func() bool {
		joined := !n.joining.Load()
		checks, ready := n.checks()
		if ready {
			t.Fatalf("the node is ready without its %s: %v", what, checks)
		}
		return joined && strings.Contains(checks["login"], "has not reached the "+what)
	})
	awaitSummary(t, status.AtRisk, "has not reached the "+what, n)
}

func TestWrongDatabaseAddressIsNotReady(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	seed := startSeed(t, server.URL)
	n := mustStart(t, peerConfig(t, seed, nowhere))
	wantHeld(t, n, "database")

	server.Stop(t)
	await(t, "the node is ready in an outage", n.Ready)

	server.Restart(t)
	await(t, "the peer writes again", func() bool { return n.region.DatabaseWriter() != "" })
	if checks, ready := n.checks(); !ready {
		t.Errorf("a node that was ready became unready: %v", checks)
	}
}

func TestAddressOfAStandbyIsNotReady(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	server := pgtest.Start(t)
	seed := startSeed(t, server.URL)
	wantHeld(t, mustStart(t, peerConfig(t, seed, server.Standby(t).URL)), "database")
}

func TestWrongLedgerAddressIsNotReady(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for _, lag := range []time.Duration{0, time.Second} {
		t.Run(lag.String(), func(t *testing.T) {
			t.Parallel()
			ledger := pgtest.Start(t)
			seed := mustStart(t, ledgerConfig(t, ledger.URL, lag))
			awaitLedgerInUse(t, seed)
			n := startWithLedger(t, seed, nowhere, lag)
			wantHeld(t, n, "ledger")

			ledger.Stop(t) // the seed keeps announcing the ledger's id
			await(t, "the node is ready in an outage", n.Ready)

			ledger.Restart(t)
			await(t, "the peer uses the ledger again", func() bool { return n.ledgerUser() != "" })
			if checks, ready := n.checks(); !ready {
				t.Errorf("a node that was ready became unready: %v", checks)
			}
		})
	}
}

// awaitLedgerInUse waits until a peer with the right address has learned that seed reaches the ledger.
func awaitLedgerInUse(t *testing.T, seed *Node) {
	t.Helper()
	peer := startWithLedger(t, seed, seed.config.Checkout.LedgerURL, seed.config.DatabaseLag)
	await(t, "the peer is ready, and has heard of the ledger", func() bool { return peer.Ready() && peer.ledgerUser() != "" })
}

// TestBusyServerCountsAsReached starts nodes that cannot use their database or ledger yet, although the address is right.
func TestBusyServerCountsAsReached(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, busyURL := range map[string]func(*testing.T, *pgtest.Server) string{
		"a full server": func(t *testing.T, s *pgtest.Server) string {
			runSQL(t, s.URL, "CREATE ROLE shop LOGIN CONNECTION LIMIT 0")
			return strings.Replace(s.URL, "cartd@", "shop@", 1)
		},
		"a full pooler": func(t *testing.T, s *pgtest.Server) string {
			url := s.Bouncer(t, "max_client_conn=1").URL("postgres")
			holdSession(t, url)
			return url
		},
		"a pooler without free sessions": func(t *testing.T, s *pgtest.Server) string {
			url := s.Bouncer(t, "pool_mode=session", "default_pool_size=1").URL("postgres")
			holdSession(t, url)
			return url
		},
		"a read-only primary": func(t *testing.T, s *pgtest.Server) string {
			runSQL(t, s.URL, "CREATE ROLE shop LOGIN; ALTER ROLE shop SET default_transaction_read_only = on")
			return strings.Replace(s.URL, "cartd@", "shop@", 1)
		},
		"a primary in place of a preferred standby": func(_ *testing.T, s *pgtest.Server) string {
			return s.URL + "&target_session_attrs=prefer-standby"
		},
		"missing tables": func(t *testing.T, s *pgtest.Server) string {
			runSQL(t, s.URL, "CREATE ROLE shop LOGIN; ALTER ROLE shop SET search_path = missing")
			return strings.Replace(s.URL, "cartd@", "shop@", 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := pgtest.Start(t)
			c := ledgerConfig(t, server.URL, time.Second)
			c.DatabaseURL = server.URL
			seed := mustStart(t, c)
			awaitLedgerInUse(t, seed)

			url := busyURL(t, server)
			busy := peerConfig(t, seed, url)
			busy.Checkout.LedgerURL = url
			n := mustStart(t, busy)
			await(t, "the node is ready beside peers that succeed", func() bool {
				return n.region.DatabaseWriter() != "" && n.ledgerUser() != "" && n.Ready()
			})
		})
	}
}

// holdSession keeps a connection and its server session until the test ends.
func holdSession(t *testing.T, url string) {
	t.Helper()
	var conn *pgx.Conn
	await(t, "a connection opens", func() bool {
		conn, _ = pgx.Connect(t.Context(), url)
		return conn != nil
	})
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	if err := conn.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
}
