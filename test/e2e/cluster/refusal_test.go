//go:build e2e

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestDatabaseRefuses: a right is taken away while shoppers write. The region goes on, says what the database answers, and
// saves everything when the right is back.
func TestDatabaseRefuses(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	server := pgtest.Start(t)
	execute := func(statement string) {
		t.Helper()
		if err := pgtest.Exec(server.URL, statement); err != nil {
			t.Fatal(err)
		}
	}
	execute("CREATE ROLE clerk LOGIN; GRANT ALL ON SCHEMA public TO clerk")
	url := strings.Replace(server.URL, "cartd@", "clerk@", 1)
	c := harness.NewCluster(t, 3, url)
	units := make(map[string]int64)
	for i := range 6 {
		units[c.Node(i%3).Create(1)] = 1
	}
	execute("REVOKE ALL ON carts, fragments FROM clerk")
	write := func() {
		t.Helper()
		i := 0
		for path := range units {
			i++
			if a := c.Node(i%3).Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.Status == http.StatusOK {
				units[path]++
			} else if a.Problem.Type != "/problems/cart-unavailable" { // it was not in memory there
				t.Errorf("%d %s", a.Status, a.Body)
			}
		}
	}
	const answer = "42501"
	harness.Await(t, "a node says what the database answers", func() bool {
		write()
		return strings.Contains(c.Node(0).Status().Checks["store"], answer)
	})
	for _, n := range c.Nodes {
		if status := n.ReadyStatus(); status != http.StatusOK {
			t.Errorf("/readyz: %d", status)
		}
	}
	if code, said, _ := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(c.Node(0).Admin, "http://")); code != 3 || !strings.Contains(said, answer) {
		t.Errorf("exit code %d: %s", code, said)
	}
	write()
	execute("GRANT ALL ON carts, fragments TO clerk")
	for _, n := range c.Nodes {
		harness.Await(t, "all is saved", func() bool { return n.Status().Carts.Unsaved == 0 })
		n.Kill()
	}
	fresh := harness.StartOn(t, "--database-url", url)
	for path, want := range units {
		if a := fresh.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != want {
			t.Errorf("the database has %d %s, not %d units", a.Status, a.Body, want)
		}
	}
}

// TestReplayWhileDatabaseRefuses: the days of a real shop, or an invented one, are replayed while the database takes nothing
// for ten seconds. No request fails, and every cart is what the files say.
func TestReplayWhileDatabaseRefuses(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	r := newRolling(t)
	execute := func(statement string) {
		t.Helper()
		if err := pgtest.Exec(r.database.URL, statement); err != nil {
			t.Fatal(err)
		}
	}
	files := harness.Days(t) // again and again, while the fault lasts
	replays := harness.Repeat(func() bool { return r.replay(files) })
	everywhere := func(what string, so func(z status.Document) bool) {
		t.Helper()
		for _, n := range r.nodes {
			harness.Await(t, what, func() bool { return so(n.Status()) })
		}
	}
	everywhere("the database has some carts", func(z status.Document) bool { return z.Store.Commits > 0 })
	execute("ALTER TABLE carts DROP CONSTRAINT carts_pkey")
	everywhere("the database has refused everything for ten seconds", func(z status.Document) bool {
		return !z.Store.StalledSince.IsZero() && z.Time.Sub(z.Store.StalledSince) > 10*time.Second
	})
	execute("ALTER TABLE carts ADD PRIMARY KEY (id)")
	everywhere("the database takes commits", func(z status.Document) bool { return z.Store.StalledSince.IsZero() })
	t.Logf("replayed %d times", replays())
	everywhere("all is saved", func(z status.Document) bool { return z.Carts.Unsaved == 0 })
}
