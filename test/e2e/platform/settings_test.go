//go:build e2e

package platform

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestUnusualDatabaseSettings migrates a database, and sells from a cluster whose successor must find the cart and the order.
func TestUnusualDatabaseSettings(t *testing.T) {
	for name, isPooled := range map[string]bool{"direct": false, "pooler": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := pgtest.Start(t, pgtest.UnusualSettings...)
			url := server.URL
			if isPooled {
				url = server.Bouncer(t, "pool_mode=transaction").URL("postgres")
			}

			migrate(t, url)
			if output := migrate(t, url); !strings.Contains(output, "up to date") {
				t.Errorf("the first migration left something out:\n%s", output)
			}

			c := harness.NewCluster(t, 2, url)
			n := c.Nodes[0]
			shown := n.Shown([]string{n.Create(2)})
			order := n.SellAll(n.Create(1))
			for _, n := range c.Nodes {
				harness.Await(t, "all carts are saved", func() bool { return n.Status().Carts.Unsaved == 0 })
				if waiting := n.Status().AwaitingMigration; len(waiting) > 0 {
					t.Errorf("these features wait: %q", waiting)
				}
			}
			for _, n := range c.Nodes {
				n.Kill()
			}

			successor := harness.NewCluster(t, 1, url).Nodes[0]
			successor.WantShown(shown)
			harness.Expect(t, http.StatusOK, successor.Process, "GET", order, "")
		})
	}
}

func migrate(t *testing.T, url string) string {
	t.Helper()
	cartd, _ := harness.Build(t)
	output, err := exec.CommandContext(t.Context(), cartd, "migrate", "--database-url", url).CombinedOutput()
	if err != nil {
		t.Fatalf("cartd migrate: %v\n%s", err, output)
	}
	return string(output)
}
