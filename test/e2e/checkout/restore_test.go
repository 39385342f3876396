//go:build e2e

package checkout

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/cart/sqlite"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const unknownCheckout = "/v1/checkouts/AAAAAAAAAAAAAAAAAAAAAA"

func mustCartd(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := harness.Cartd(t, args...)
	if code != 0 {
		t.Fatalf("%v: exit code %d: %s%s", args, code, stdout, stderr)
	}
	return stdout
}

func awaitStatusCode(p *harness.Process, method, path, body string, want int) {
	p.T.Helper()
	harness.Await(p.T, method+" "+path+" gets "+http.StatusText(want), func() bool { return p.Must(method, path, body).Status == want })
}

// wantIncomplete checks that a paid checkout never gets 404 while the node notices the loss.
func wantIncomplete(t *testing.T, p *harness.Process, paid string) {
	t.Helper()
	harness.Await(t, "status shows the loss", func() bool {
		incomplete := p.Status().Checkout.Incomplete != ""
		if a := p.Must("POST", paid+"/complete", "{}"); a.Status != http.StatusServiceUnavailable {
			t.Fatalf("lost checkout: got %d %s, want 503", a.Status, a.Body)
		}
		return incomplete
	})
	p.AwaitStatus(t, "is incomplete")
}

func TestEmptiedLedger(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	p := harness.StartOn(t, "--database-url", url)
	paid := p.OpenCheckout()
	awaitStatusCode(p, "GET", unknownCheckout, "", http.StatusNotFound)
	harness.NoError(t, pgtest.Exec(url, "DROP SCHEMA public CASCADE; CREATE SCHEMA public"))
	wantIncomplete(t, p, paid)
	awaitStatusCode(p, "POST", "/v1/carts", harness.TwoTees, http.StatusCreated)
	p.SellAll(p.Create(1))

	p.Terminate()
	p = harness.StartOn(t, "--database-url", url)
	wantIncomplete(t, p, paid)
	mustCartd(t, "database", "accept", "--database-url", url)
	awaitStatusCode(p, "GET", paid, "", http.StatusNotFound)
}

func TestMovingTheLedger(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, storeArgs []string) {
		source := storeArgs[1]
		if storeArgs[0] == "--data-dir" {
			source = filepath.Join(source, "ledger.db")
		}
		moved := slices.Concat(storeArgs, []string{"--ledger-url", pgtest.Start(t).URL})
		p := harness.StartOn(t, storeArgs...)
		paid := p.OpenCheckout()
		p.Terminate()

		p = harness.StartOn(t, moved...)
		wantIncomplete(t, p, paid)
		if out := mustCartd(t, slices.Concat([]string{"restore", source}, moved)...); !strings.Contains(out, " 1 checkouts restored into the ledger") {
			t.Errorf("unexpected output of restore: %q", out)
		}
		p.MustDo("POST", paid+"/complete", "{}")
		awaitStatusCode(p, "GET", unknownCheckout, "", http.StatusNotFound)
		if code, _, stderr := harness.Cartd(t, slices.Concat([]string{"restore", source}, storeArgs)...); code != 2 {
			t.Errorf("restoring a ledger into itself: exit code %d: %s", code, stderr)
		}
	})
}

func TestLostLedgerFileIsAccepted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	paid := p.OpenCheckout()
	p.Terminate()
	harness.NoError(t, os.Remove(filepath.Join(dir, "ledger.db")))
	p = harness.Start(t, dir)
	wantIncomplete(t, p, paid)
	mustCartd(t, "database", "accept", "--data-dir", dir)
	awaitStatusCode(p, "GET", paid, "", http.StatusNotFound)
}

// TestOldCartsWithAnIntactLedger restores the store from a backup that predates a sale, together with the current
// ledger. The sold lines must be cleared again.
func TestOldCartsWithAnIntactLedger(t *testing.T) {
	t.Parallel()
	for name, order := range map[string][]int{"carts first": {0, 1}, "ledger first": {1, 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, dir, backup := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "backup.db")
			p := harness.Start(t, old)
			bought, unsold := p.Create(2), p.Create(3)
			mustCartd(t, "backup", "--data-dir", old, backup)
			sale, paid := p.SellAll(bought), p.OpenCheckout()
			harness.Await(t, "the sale is marked as cleared", func() bool { return query(t, old, "SELECT count(*) FROM cartd_ledger_uncleared") == 0 })
			// Backdate the sales by two hours, because a restore clears those of the ledger's last hour in any case.
			query(t, old, "UPDATE cartd_ledger_checkouts SET completed_at = completed_at - 7200000 RETURNING 1")
			p.Kill() // the write-ahead log stays beside the ledger

			for _, i := range order {
				mustCartd(t, "restore", "--data-dir", dir, []string{backup, filepath.Join(old, "ledger.db")}[i])
			}
			p = harness.Start(t, dir)
			harness.Await(t, "the sold lines are cleared", func() bool { return p.MustDo("GET", bought, "").Cart.TotalQuantity == 0 })
			if got := p.MustDo("GET", unsold, "").Cart.TotalQuantity; got != 3 {
				t.Errorf("unsold cart: got %d units, want 3", got)
			}
			p.MustDo("GET", sale, "")
			p.MustDo("POST", paid+"/complete", "{}")
		})
	}
}

// query runs a statement on the ledger of a data directory, and returns its first value.
func query(t *testing.T, dir, statement string) (n int) {
	t.Helper()
	db, err := sqlite.OpenSidecar(filepath.Join(dir, "ledger.db"))
	harness.NoError(t, err)
	harness.NoError(t, errors.Join(db.QueryRowContext(t.Context(), statement).Scan(&n), db.Close()))
	return n
}

func TestForeignDataDirectoryLeavesTheLedgerComplete(t *testing.T) {
	t.Parallel()
	server, dir := pgtest.Start(t), t.TempDir()
	live := harness.StartOn(t, "--database-url", server.URL)
	live.Create(1)
	staging := harness.Start(t, dir, "--database-url", server.Database(t, "staging"))
	staging.OpenCheckout()
	staging.Terminate()

	foreign := harness.Start(t, dir, "--database-url", server.URL)
	for _, p := range []*harness.Process{foreign, live} {
		awaitStatusCode(p, "GET", unknownCheckout, "", http.StatusNotFound)
	}
}
