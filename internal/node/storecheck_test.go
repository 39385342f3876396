package node

import (
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/checkout/ledgertest"
	"cartd/internal/ops/restore"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

const (
	refusesPostgres = "Moving to PostgreSQL"
	refusesSQLite   = "no database is set"
)

// wantStoreCheck checks that the error of CheckStore contains want, or that there is none if want is empty.
func wantStoreCheck(t *testing.T, situation string, c Config, want string) {
	t.Helper()
	err := CheckStore(t.Context(), c)
	if (err == nil) != (want == "") || !strings.Contains(errorText(err), want) {
		t.Errorf("%s: got %v, want %q", situation, err, want)
	}
}

func onDatabase(c Config, url string) Config {
	c.DatabaseURL = url
	c.HasDataDir = true
	c.DatabaseLag = 0
	return c
}

// runWithACart starts a node, creates a cart and stops the node.
func runWithACart(t *testing.T, c Config) {
	t.Helper()
	n := mustStart(t, c)
	mustOpenCheckout(t, n)
	mustSucceed(t, n.Stop())
}

// runWithASale is like runWithACart, but records a sale without any cart.
func runWithASale(t *testing.T, c Config) {
	t.Helper()
	n := mustStart(t, c)
	await(t, "the ledger is audited", func() bool { return n.sales.auditor.missing.Load() != nil })
	ledgertest.Shop{TB: t, Ledger: n.sales.ledger}.Buy(ledgertest.Fresh(""))
	mustSucceed(t, n.Stop())
}

func mustRestore(t *testing.T, from string, into restore.Target) {
	t.Helper()
	mustSucceed(t, restore.Run(t.Context(), from, into, io.Discard, slog.New(slog.DiscardHandler)))
}

func mustBackUp(t *testing.T, dir string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "backup.db")
	_, err := restore.Backup(t.Context(), restore.Target{DataDir: dir}, file, slog.New(slog.DiscardHandler))
	mustSucceed(t, err)
	return file
}

func TestStoreChangesOnlyWithARestore(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, run := range map[string]func(*testing.T, Config){"carts": runWithACart, "sales": runWithASale} {
		t.Run(name+" to PostgreSQL", func(t *testing.T) {
			local := shopConfig(t)
			moved := onDatabase(local, pgtest.New(t))
			run(t, local)

			wantStoreCheck(t, "the same store", local, "")
			wantStoreCheck(t, "a database without tables", moved, refusesPostgres)
			wantStoreCheck(t, "an unreachable database", onDatabase(local, nowhere), "")

			mustSucceed(t, mustStart(t, onDatabase(shopConfig(t), moved.DatabaseURL)).Stop())
			wantStoreCheck(t, "a database with empty tables", moved, refusesPostgres)

			inUse := onDatabase(shopConfig(t), pgtest.New(t))
			run(t, inUse)
			wantStoreCheck(t, "a database in use", onDatabase(local, inUse.DatabaseURL), "")

			mustRestore(t, mustBackUp(t, local.DataDir), restore.Target{DatabaseURL: moved.DatabaseURL})
			wantStoreCheck(t, "after a restore", moved, "")

			mustSucceed(t, mustStart(t, moved).Stop())
			wantStoreCheck(t, "a database that was emptied after the move", onDatabase(local, pgtest.New(t)), "")
		})

		t.Run(name+" to SQLite", func(t *testing.T) {
			moved := shopConfig(t)
			remote := onDatabase(moved, pgtest.New(t))
			run(t, remote)

			wantStoreCheck(t, "the same store", remote, "")
			wantStoreCheck(t, "without a SQLite store", moved, refusesSQLite)

			mustRestore(t, remote.DatabaseURL, restore.Target{DataDir: moved.DataDir})
			wantStoreCheck(t, "after a restore", moved, "")
		})
	}
}

func TestEmptyStoreMayBeLeft(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	local := shopConfig(t)
	remote := onDatabase(local, pgtest.New(t))

	mustSucceed(t, mustStart(t, local).Stop())
	wantStoreCheck(t, "an empty SQLite store", remote, "")

	mustSucceed(t, mustStart(t, remote).Stop())
	wantStoreCheck(t, "an empty database", local, "")

	runWithACart(t, remote)
	wantStoreCheck(t, "a database with a cart, and the empty SQLite store", local, refusesSQLite)
}

// A restore copies nothing if all carts have expired, and must still allow the move.
func TestRestoreWithoutCartsAllowsTheMove(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	local, empty := shopConfig(t), shopConfig(t)
	moved := onDatabase(local, pgtest.New(t))
	runWithACart(t, local)
	mustSucceed(t, mustStart(t, empty).Stop())

	mustRestore(t, mustBackUp(t, empty.DataDir), restore.Target{DatabaseURL: moved.DatabaseURL})
	wantStoreCheck(t, "after a restore", moved, "")
}

func TestStoreOfARunningNode(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	local := shopConfig(t)
	mustOpenCheckout(t, mustStart(t, local)) // the cart is only in the journal

	moved := onDatabase(local, pgtest.New(t))
	wantStoreCheck(t, "a check before the restart", moved, refusesPostgres)

	moved.HasDataDir = false
	wantStoreCheck(t, "another node with the same default directory", moved, "")
}
