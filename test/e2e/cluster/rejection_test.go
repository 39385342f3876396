//go:build e2e

package cluster

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestDatabaseRejectsWrites revokes the nodes' table privileges while shoppers write. The region must keep serving,
// report the database's error, and save everything once the privileges are restored.
func TestDatabaseRejectsWrites(t *testing.T) {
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
			} else if a.Problem.Type != "/problems/cart-unavailable" { // returned if the cart was not resident on that node
				t.Errorf("got %d %s, want 200 or cart-unavailable", a.Status, a.Body)
			}
		}
	}
	const sqlState = "42501"
	harness.Await(t, "a node reports the database's error", func() bool {
		write()
		return strings.Contains(c.Node(0).Status().Checks["store"], sqlState)
	})
	for _, n := range c.Nodes {
		if status := n.ReadyStatus(); status != http.StatusOK {
			t.Errorf("/readyz: got %d, want 200", status)
		}
	}
	if code, output, _ := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(c.Node(0).Admin, "http://")); code != 3 || !strings.Contains(output, sqlState) {
		t.Errorf("exit code %d: %s", code, output)
	}
	write()
	execute("GRANT ALL ON carts, fragments TO clerk")
	for _, n := range c.Nodes {
		harness.Await(t, "all carts are saved", func() bool { return n.Status().Carts.Unsaved == 0 })
		n.Kill()
	}
	fresh := harness.StartOn(t, "--database-url", url)
	for path, want := range units {
		if a := fresh.Must("GET", path, ""); a.Status != http.StatusOK || a.Cart.TotalQuantity != want {
			t.Errorf("from the database: got %d %s, want %d units", a.Status, a.Body, want)
		}
	}
}
