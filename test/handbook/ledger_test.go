package handbook

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/checkout"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

// awaitCompletion retries completing a checkout until the response has the status want. Any other status except 503
// fails the test.
func awaitCompletion(p *harness.Process, path string, want int) {
	p.T.Helper()
	harness.Await(p.T, fmt.Sprint("completing a checkout returns ", want), func() bool {
		a := p.Must("POST", path+"/complete", "{}")
		if a.Status != want && a.Status != http.StatusServiceUnavailable {
			p.T.Fatalf("completing a checkout: got %d, want %d: %s", a.Status, want, a.Body)
		}
		return a.Status == want
	})
}

func awaitEmpty(p *harness.Process, cart string) {
	p.T.Helper()
	harness.Await(p.T, "the sold lines are cleared", func() bool {
		a := p.Must("GET", cart, "")
		return a.Status == http.StatusOK && a.Cart.TotalQuantity == 0
	})
}

func (r *recovery) deleteCheckouts() {
	harness.Query(r.t, r.url, "DELETE FROM cartd_ledger_checkouts RETURNING ''")
}

// oldCheckout returns a checkout that is older than --database-lag, once the nodes have noticed it.
func (r *recovery) oldCheckout() string {
	path := r.region.Node(0).OpenCheckout()
	id, err := checkout.ParseID(filepath.Base(path))
	harness.NoError(r.t, err)
	created := harness.Query(r.t, r.url, "UPDATE cartd_ledger_checkouts SET created_at = created_at - 600000 WHERE id = $1 RETURNING created_at::text", id[:])
	harness.Await(r.t, "the checkout is in the ledger's fingerprint", func() bool {
		return harness.Query(r.t, r.url, "SELECT count(*)::text FROM fragments WHERE id = '' AND position($1::bytea IN delta) > 0", []byte(created)) == "1"
	})
	return path
}

// recoverWithIntactLedger corrupts the store after a backup and restores it. The ledger file beside it is intact, and
// its later checkouts must survive.
func recoverWithIntactLedger(t *testing.T, o *handbook.Operator) {
	c := startSingleNodeService(t, o)
	bought := c.Node(0).Create(2)
	o.Set("FILE", "night.db")
	o.Section("Backing up a data directory").Inline("cartd backup …").Succeeds()
	sale, paying := c.Node(0).SellAll(bought), c.Node(0).OpenCheckout()
	c.Node(0).Terminate()
	o.Start(`head -c 8192 /dev/urandom > "$DATA_DIR/cartd.db"`).Succeeds()

	o.Section("A data directory is damaged").Run(".damaged")
	c.Node(0).MustDo("GET", sale, "")
	awaitCompletion(c.Node(0).Process, paying, http.StatusOK)
	awaitEmpty(c.Node(0).Process, bought)
}

// moveLedger moves the ledger to its own database. It then rolls the carts back to an older dump while the ledger stays
// current.
func moveLedger(t *testing.T, o *handbook.Operator) {
	r := newDatabase(t, o)
	r.do("createdb --owner=cartd ledger")
	ledger := strings.Replace(r.url, "/cartd?", "/ledger?", 1)
	o.Set("CARTD_LEDGER_URL", ledger)
	o.Set("OLD", r.url)
	p := harness.StartOn(t, "--database-url", r.url)
	early := p.OpenCheckout()
	moving := o.Section("Moving the ledger")
	moving.Run("--ledger-only")
	late := p.OpenCheckout()
	p.Terminate()

	start := func() { p = harness.StartOn(t, "--database-url", r.url, "--ledger-url", ledger) }
	start()
	p.AwaitStatus(t, "is incomplete")
	o.Start("cartd database accept").Succeeds() // applies only to the carts
	awaitCompletion(p, early, http.StatusServiceUnavailable)
	awaitCompletion(p, late, http.StatusServiceUnavailable)
	moving.Run("--ledger-only")
	awaitCompletion(p, early, http.StatusOK)
	awaitCompletion(p, late, http.StatusOK)

	bought := p.Create(2)
	o.Section("Backing up PostgreSQL").Inline("pg_dump …").Succeeds()
	p.SellAll(bought)
	harness.Await(t, "the sale is marked as cleared", func() bool {
		return harness.Query(t, ledger, "SELECT count(*)::text FROM cartd_ledger_uncleared") == "0"
	})
	p.Terminate()
	r.do("dropdb --force cartd")
	o.Section("From a dump").Run("RENAME")
	o.Section("The database is lost").Inline("cartd database accept").Succeeds()
	start()
	awaitEmpty(p, bought)
}
