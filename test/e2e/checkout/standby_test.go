//go:build e2e

package checkout

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestNoAcknowledgementWithoutTheSynchronousStandby cancels a commit's wait for the standby, which leaves the commit
// visible on the primary. Neither the committing node nor another node may treat it as durable.
func TestNoAcknowledgementWithoutTheSynchronousStandby(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	first := harness.Start(t, t.TempDir(), "--database-url", primary.URL)
	first.SellAll(first.Create(1))
	cart, paid := first.Create(1), first.OfferAll(first.Create(1)).Header.Get("Location")
	second := harness.Start(t, t.TempDir(), "--database-url", primary.URL)

	revisions := func() string { return harness.Query(t, primary.URL, "SELECT sum(revision)::TEXT FROM carts") }
	before := revisions()

	standby.Stop(t)
	harness.NoError(t, pgtest.Exec(primary.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'"))
	harness.NoError(t, pgtest.Exec(primary.URL, "SELECT pg_reload_conf()"))
	add := func(p *harness.Process) harness.Response {
		return p.Must("POST", cart+"/line-items", harness.OneTee, "Idempotency-Key", "once", "Cart-Durability", "database")
	}
	complete := func(p *harness.Process) harness.Response { return p.Must("POST", paid+"/complete", "{}") }
	harness.Await(t, "commits wait for the standby", func() bool {
		return strings.Contains(harness.Query(t, primary.URL, "SHOW synchronous_standby_names"), "*")
	})
	wantUnavailable := func(p *harness.Process) {
		t.Helper()
		for _, a := range []harness.Response{add(p), complete(p)} {
			if a.Status != http.StatusServiceUnavailable {
				t.Errorf("without the standby: got %d %s, want 503", a.Status, a.Body)
			}
		}
	}
	wantUnavailable(first)
	harness.Await(t, "the write is visible on the primary", func() bool {
		harness.NoError(t, pgtest.Exec(primary.URL, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"))
		return revisions() != before
	})
	wantUnavailable(first)
	wantUnavailable(second)

	standby.Restart(t)
	for _, p := range []*harness.Process{second, first} {
		harness.Await(t, "the add and the completion are acknowledged", func() bool { return add(p).Status == http.StatusOK && complete(p).Status == http.StatusOK })
		if got := add(p); got.Cart.TotalQuantity != 2 || got.Header.Get("Cart-Durability") != "database" {
			t.Errorf("got durability %q and cart %s, want database and 2 units", got.Header.Get("Cart-Durability"), got.Body)
		}
	}
}
