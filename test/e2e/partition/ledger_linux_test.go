//go:build e2e

package partition

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestDifferentLedgersBlockSales(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	key, ledger := harness.NewKey(t), pgtest.New(t)
	region := func(name, ledger string, more ...string) *harness.ClusterNode {
		return harness.NewClusterWith(t, key, 1, pgtest.New(t), append(more, "--region", name, "--wan-listen", "127.0.0.1:0", "--ledger-url", ledger)...).Node(0)
	}
	eu := region("eu", ledger)
	u := eu.NewPurchase()
	id := harness.Expect(t, http.StatusCreated, eu.Process, "POST", u.Path()+"/checkout", "", u.Opening...).Cart.ID
	us := region("us", pgtest.New(t), "--join-wan", eu.WAN)
	for _, n := range []*harness.ClusterNode{eu, us} {
		harness.Await(t, "/readyz and the log report the ledger mismatch", func() bool {
			const why = "the nodes use different ledgers"
			admin := harness.Member{Process: harness.Process{T: t, Admin: n.Admin}}
			return strings.Contains(admin.Get("/readyz"), why) && strings.Contains(n.Output(), why)
		})
		other := n.NewPurchase()
		for _, a := range []harness.Response{n.Must("POST", other.Path()+"/checkout", "", other.Opening...), n.Must("POST", harness.CompletionPath(id), "{}")} {
			if a.Problem.Type != "/problems/checkout-unavailable" {
				t.Errorf("got %d %s, want checkout-unavailable", a.Status, a.Body)
			}
		}
	}
	us.Terminate()
	us = region("us", ledger, "--join-wan", eu.WAN)
	harness.Expect(t, http.StatusOK, us.Process, "POST", harness.CompletionPath(id), "{}")
	eu.AwaitUnits(u, 0)
	eu.Pay(eu.NewPurchase())
}
