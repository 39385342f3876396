package node

import (
	"log/slog"
	"strings"
	"testing"

	"cartd/cart/sqlite"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// TestRejectedLoginIsNotReady checks that a node with a peer is ready while their database is down, but not while the
// database or the ledger rejects its first login.
func TestRejectedLoginIsNotReady(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	const rejected = "&no_such_setting=1"
	for name, test := range map[string]struct {
		ofPeer, database, ledger string
		ready                    bool
	}{
		"down":             {nowhere, nowhere, nowhere, true},
		"database rejects": {url, url + rejected, url, false},
		"ledger rejects":   {url, url, url + rejected, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := peerConfig(t, mustStart(t, regionConfig(t, test.ofPeer)), test.database)
			c.Checkout.LedgerURL = test.ledger
			n := mustStart(t, c)
			await(t, "the node has joined", func() bool { return !n.joining.Load() && n.canReachQuorum() })
			await(t, "its readiness is right", func() bool {
				checks, ready := n.checks()
				return ready == test.ready && strings.Contains(checks["login"], "no_such_setting") != test.ready
			})
		})
	}
}

// TestURLFilesAreReread checks that the store and the ledger reconnect with a rotated password.
func TestURLFilesAreReread(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	url := server.AddUser(t, "shop", "first") + "&password="
	file := filetest.New(t, url+"first")
	shared, separate := standaloneConfig(t), standaloneConfig(t)
	shared.DatabaseURL, shared.DatabaseURLFile = url+"first", file
	separate.Checkout.LedgerURL, separate.Checkout.LedgerURLFile = url+"first", file
	nodes := []*Node{mustStart(t, shared), mustStart(t, separate)}

	filetest.Replace(t, file, url+"second")
	if err := pgtest.Exec(server.URL, "ALTER ROLE shop PASSWORD 'second'"); err != nil {
		t.Fatal(err)
	}
	server.Stop(t)
	await(t, "the outage is noticed", func() bool { return nodes[0].databaseErr() != nil })
	server.Restart(t)
	for _, n := range nodes {
		await(t, "the node has reconnected", func() bool {
			_, err := n.sales.ledger.Undelivered(t.Context())
			return err == nil && n.databaseErr() == nil
		})
	}
}

// TestOldStoreIsRetired checks that a node on PostgreSQL marks the SQLite store in its directory, unless another node
// uses it.
func TestOldStoreIsRetired(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	url := pgtest.New(t)
	c := standaloneConfig(t)
	old, err := sqlite.Open(t.Context(), c.DataDir, sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	c.DatabaseURL, c.HasDataDir, c.DatabaseLag = url, true, 0
	for _, closed := range []bool{false, true} {
		if closed {
			old.Close()
		}
		var log strings.Builder // the handler serializes writes, and the node has stopped before it is read
		n, err := Start(t.Context(), c, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
		if warned := strings.Contains(log.String(), "SQLite store that this node does not use"); warned != closed || sqlite.Retired(c.DataDir) != closed {
			t.Errorf("closed: %v, retired: %v, logged:\n%s", closed, sqlite.Retired(c.DataDir), &log)
		}
	}
}
