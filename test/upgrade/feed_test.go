//go:build release

package upgrade

import (
	"net/http"
	"testing"

	"cartd/internal/testutil/feedtest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeFeed checks that the feed waits for the last node of 0.12.0, and misses none of its writes after a rollback.
func TestUpgradeFeed(t *testing.T) {
	t.Parallel()
	old, current := released.Twelfth.Program(t), currentProgram(t)
	r := newMixedRegion(t, pgtest.New(t), old)
	paths := r.createCarts()
	var c feedtest.Copy
	wantPending := func() {
		t.Helper()
		r.awaitOutdated(2)
		if a := r.Node(0).Must("GET", "/v1/changes?cursor="+c.Cursor, ""); a.Problem.Type != "/problems/upgrade-pending" {
			t.Fatalf("got %d %s, want upgrade-pending", a.Status, a.Body)
		}
	}
	finishUpgrade := func() {
		t.Helper()
		r.install(2, current)
		r.awaitOutdated()
		harness.Eventually(t, func() error { return c.Compare(r.Node(0).Getter(), 2) })
	}

	r.install(0, current)
	r.install(1, current)
	wantPending()
	finishUpgrade()

	r.install(2, old)
	wantPending()
	for _, path := range paths {
		r.Node(2).Insist("POST", path+"/line-items", harness.OneTee, "Cart-Durability", "database")
	}
	harness.Expect(t, http.StatusNoContent, r.Node(2).Process, "DELETE", paths[0], "", "Cart-Durability", "database")
	finishUpgrade()

	if len(c.Carts) != len(paths)-1 || c.Restarts > 0 {
		t.Errorf("got %d copies after %d restarts, want %d and none", len(c.Carts), c.Restarts, len(paths)-1)
	}
}
