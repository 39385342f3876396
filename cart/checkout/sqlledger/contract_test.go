package sqlledger_test

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	pgtest.AnnounceSkip("cart/checkout/sqlledger")
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if err := pgtest.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		os.Exit(code)
	}))
}

// shop wraps a ledger that starts empty and has webhooks enabled.
type shop struct {
	ledgertest.Shop
	l *sqlledger.Ledger
}

func newShop(t *testing.T, l *sqlledger.Ledger, err error) shop {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	s := shop{ledgertest.Shop{TB: t, Ledger: l}, l}
	t.Cleanup(func() { s.Check(l.Close()) })
	return s
}

func onSQLite(t *testing.T) shop {
	l, err := sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{Webhooks: true})
	return newShop(t, l, err)
}

// onPostgres opens a ledger that retains nothing for a failover. Tests purge at future dates, which deletes recent sales and
// would look like a rollback.
func onPostgres(t *testing.T) shop {
	l, err := postgres.OpenCommon(t.Context(), pgtest.New(t), postgres.Options{Options: sqlledger.Options{Webhooks: true}})
	return newShop(t, l, err)
}

// onBoth runs a test twice: with one opening SQLite and other opening PostgreSQL, and the other way around. The
// default tier runs it once with SQLite for both, because migrating a PostgreSQL schema takes longer than most tests.
func onBoth(t *testing.T, test func(t *testing.T, one, other func(*testing.T) shop)) {
	t.Parallel()
	if !testutil.Long() {
		test(t, onSQLite, onSQLite)
		return
	}
	t.Run("SQLite", func(t *testing.T) { test(t, onSQLite, onPostgres) })
	t.Run("PostgreSQL", func(t *testing.T) { test(t, onPostgres, onSQLite) })
}

func TestContract(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		ledgertest.Run(t, func(t *testing.T) checkout.Ledger { return open(t).l })
	})
}
