//go:build e2e

package region

import (
	"net/http"
	"strings"
	"testing"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// storeColdCarts saves carts with one unit directly, so that no node has them in memory. It returns their paths.
func storeColdCarts(t *testing.T, url string, n int) (paths []string) {
	t.Helper()
	db, err := postgres.Open(t.Context(), url, postgres.Options{})
	harness.NoError(t, err)
	changes := harness.Copies(harness.AgedCart(t, 0)[0], n)
	harness.NoError(t, db.Commit(t.Context(), changes))
	harness.NoError(t, db.Close())
	for _, c := range changes {
		paths = append(paths, cartPath(c.ID))
	}
	return paths
}

func TestRegionReadsItsStandbyUntilThePromotion(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	paths := storeColdCarts(t, primary.URL, 6)
	standby := primary.Standby(t)
	in, args := newInstallation(t), []string{"--database-url", primary.Either(standby)}
	first := in.start("eu", nil, args)
	second := in.start("eu", []*harness.Member{first}, args)
	for _, m := range []*harness.Member{first, second} {
		m.WantReady()
		harness.Await(t, "the standby is known to be recent", func() bool { return m.Debug().Store.Standby.Address != "" })
		m.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")
	}

	primary.Kill(t)
	for _, path := range paths {
		harness.Expect(t, http.StatusOK, &first.Process, "POST", path+"/line-items", `{"sku":"TEE-RED"}`)
	}
	own := first.CartOf([]string{"Cart-Customer", "ben"}, "EUR")
	first.Operate(own, "add", "TEE-RED", 2)
	if a := first.Must("GET", "/v1/carts/"+strings.Repeat("A", 22), ""); a.Status != http.StatusServiceUnavailable {
		t.Errorf("a cart that the standby lacks: got %d %s, want 503", a.Status, a.Body)
	}
	first.AwaitStatus(t, "reading carts from the standby")

	standby.Promote(t)
	for _, m := range []*harness.Member{first, second} {
		harness.Await(t, "the adds are saved", func() bool {
			doc := m.Debug()
			return doc.Store.Reachable && doc.Carts.Unsaved == 0
		})
	}
	db, err := postgres.Open(t.Context(), standby.URL, postgres.Options{ReadOnly: true})
	harness.NoError(t, err)
	defer db.Close()
	for _, path := range append(paths, own.Path()) {
		id, err := rules.ParseID(strings.TrimPrefix(path, "/v1/carts/"))
		harness.NoError(t, err)
		state, err := db.Load(t.Context(), id)
		harness.NoError(t, err)
		if units := (crdt.Event{}).Quantity(state, "TEE-RED"); units != 2 {
			t.Errorf("the new primary has %d units in %s, want 2", units, path)
		}
	}
}

func TestStandaloneNodeReadsNoStandby(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	path := storeColdCarts(t, primary.URL, 1)[0]
	standby := primary.Standby(t)
	p := harness.StartOn(t, "--database-url", primary.Either(standby))
	p.Create(1)
	if probes, err := pgtest.Count(primary.URL, "cartd_probes"); probes > 0 || err != nil {
		t.Errorf("the node has written %d probes, want none; error: %v", probes, err)
	}

	primary.Kill(t)
	if a := p.Must("GET", path, ""); a.Status != http.StatusServiceUnavailable {
		t.Errorf("got %d %s, want 503", a.Status, a.Body)
	}
}
