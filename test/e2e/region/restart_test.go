//go:build e2e

package region

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestRegionRestartsWithoutTheOther(t *testing.T) {
	t.Parallel()
	key, customerKey, ledger, url := strings.TrimSpace(harness.Keygen(t)), harness.NewKey(t), pgtest.New(t), pgtest.New(t)
	region := func(name string, args ...string) *harness.Member {
		return harness.StartMember(t, key, nil, slices.Concat([]string{
			"--region", name, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--customer-key-file", customerKey, "--ledger-url", ledger,
		}, args)...)
	}
	us := region("us", "--database-url", pgtest.New(t))
	joins := []string{"--database-url", url, "--join-wan", us.Debug().WANAddress}
	eu := region("eu", joins...)
	onFiles := []string{"--data-dir", t.TempDir(), "--join-wan", us.Debug().WANAddress}
	sa := region("sa", onFiles...)
	for _, m := range []*harness.Member{eu, sa} {
		harness.Await(t, "both other regions have announced their ledgers", func() bool {
			announced, complete := m.Region().Announcements("ledger")
			return complete && len(announced) == 2
		})
	}
	sa.Halt()
	us.Halt()
	eu.Halt()

	// These nodes do not discover each other.
	eu = region("eu", joins...)
	otherLedger := region("eu", slices.Concat(joins, []string{"--ledger-url", pgtest.New(t)})...)
	sa = region("sa", onFiles...)
	copied := region("ap", joins...)

	eu.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")
	eu.SellAll(eu.AddToOwn("anna", 1))
	eu.AwaitStatus(t, "regions not seen since startup: sa, us")
	if eu.Region().Core().CaughtUp() {
		t.Error("the node claims to have caught up with a region that it has not reached since its restart")
	}

	sa.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")

	otherLedger.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")
	otherLedger.AwaitStatus(t, "the nodes use different ledgers")
	otherLedger.WantNoSale()

	copied.WantReady()
	copied.AwaitStatus(t, "customers and checkout are disabled until a remote region is reached")
	if a := copied.OfferAll(copied.Create(1)); a.Problem.Type != "/problems/upgrade-pending" {
		t.Errorf("checkout in a region that never reached another: got %d %s, want upgrade-pending", a.Status, a.Body)
	}
}
