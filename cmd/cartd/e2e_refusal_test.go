package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
)

// TestDatabaseRefuses: a right is taken away while shoppers write. The region goes on, says what the database answers, and
// saves everything when the right is back.
func TestDatabaseRefuses(t *testing.T) {
	build(t)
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
	c := newCluster(t, 3, url)
	units := make(map[string]int64)
	for i := range 6 {
		units[c.node(i%3).create(1)] = 1
	}
	execute("REVOKE ALL ON carts, fragments FROM clerk")
	write := func() {
		t.Helper()
		i := 0
		for path := range units {
			i++
			if a := c.node(i%3).must("POST", path+"/line-items", `{"sku":"TEE-RED"}`); a.status == http.StatusOK {
				units[path]++
			} else if a.problem.Type != "/problems/cart-unavailable" { // it was not in memory there
				t.Errorf("%d %s", a.status, a.body)
			}
		}
	}
	const answer = "42501"
	await(t, "a node says what the database answers", func() bool {
		write()
		return strings.Contains(c.node(0).status().Checks["store"], answer)
	})
	for _, n := range c.nodes {
		if status := n.readyStatus(); status != http.StatusOK {
			t.Errorf("/readyz: %d", status)
		}
	}
	if code, said, _ := cartd(t, "status", "--admin", strings.TrimPrefix(c.node(0).admin, "http://")); code != 3 || !strings.Contains(said, answer) {
		t.Errorf("exit code %d: %s", code, said)
	}
	write()
	execute("GRANT ALL ON carts, fragments TO clerk")
	for _, n := range c.nodes {
		await(t, "all is saved", func() bool { return n.status().Carts.Unsaved == 0 })
		n.kill()
	}
	fresh := startOn(t, "--database-url", url)
	for path, want := range units {
		if a := fresh.must("GET", path, ""); a.status != http.StatusOK || a.cart.TotalQuantity != want {
			t.Errorf("the database has %d %s, not %d units", a.status, a.body, want)
		}
	}
}

// TestReplayWhileDatabaseRefuses: a day of a real shop, or an invented one, is replayed while the database takes nothing
// for ten seconds. No request fails, and every cart is what the files say.
func TestReplayWhileDatabaseRefuses(t *testing.T) {
	build(t)
	t.Parallel()
	r := newRolling(t)
	execute := func(statement string) {
		t.Helper()
		if err := pgtest.Exec(r.database.URL, statement); err != nil {
			t.Fatal(err)
		}
	}
	files := days(t)[:1] // again and again, while the fault lasts
	replays := repeat(func() bool { return r.replay(files) })
	everywhere := func(what string, so func(z status.Document) bool) {
		t.Helper()
		for _, n := range r.nodes {
			await(t, what, func() bool { return so(n.status()) })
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
