//go:build e2e

package checkout

import (
	"flag"
	"slices"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

var ledgerFull = flag.Bool("ledger.full", false, "crash at every statement of a sale, keep the ledger down for 30 s, and wait for webhook leases to expire")

// cartdWebhooks runs "cartd webhooks" with args and storeArgs, and returns its standard output.
func cartdWebhooks(t testing.TB, storeArgs []string, args ...string) string {
	t.Helper()
	code, stdout, stderr := harness.CartdWithInput(t, "", slices.Concat([]string{"webhooks"}, args, storeArgs)...)
	if code != 0 {
		t.Fatalf("webhooks %v: exit code %d: %s", args, code, stderr)
	}
	return stdout
}

// onBothLedgers runs test twice in parallel, with the store flags for SQLite and for PostgreSQL.
func onBothLedgers(t *testing.T, test func(t *testing.T, storeArgs []string)) {
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		test(t, []string{"--data-dir", t.TempDir()})
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		t.Parallel()
		test(t, []string{"--database-url", pgtest.New(t)})
	})
}
