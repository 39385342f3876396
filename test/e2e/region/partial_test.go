//go:build e2e

package region

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/demo/network"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func (n *loneNode) reaches(region string) bool {
	return slices.ContainsFunc(n.Node.Status().Regions, func(r status.Region) bool { return r.Region == region && r.Reachable })
}

// eu and asia are cut off from each other, and both reach us.
func TestPartialPartition(t *testing.T) {
	t.Parallel()
	wan := network.New(1)
	t.Cleanup(wan.Close)
	common := []string{"--cluster-key-file", harness.NewKey(t), "--customer-key-file", harness.NewKey(t), "--ledger-url", pgtest.New(t)}
	joining := slices.Concat(common, []string{"--join-wan", "127.1.1.1:7948"})
	us := startLoneNode(t, wan, "us", "127.1.1.1", common...)
	eu := startLoneNode(t, wan, "eu", "127.1.2.1", joining...)
	asia := startLoneNode(t, wan, "asia", "127.1.3.1", joining...)
	inSync := func(n *loneNode) bool { return n.Region().Core().CaughtUp() && len(n.Node.Status().Regions) == 2 }
	harness.Await(t, "the regions have caught up", func() bool { return inSync(eu) && inSync(us) && inSync(asia) })
	settled := time.After(harness.RegionsSettle)
	cut := func(l *network.Link) { l.Cut = true }
	wan.Change("eu", "asia", cut)
	wan.Change("asia", "eu", cut)
	harness.Await(t, "eu and asia are cut off", func() bool { return !eu.reaches("asia") && !asia.reaches("eu") })
	<-settled

	traveler, buyer := eu.Guest("EUR"), eu.Guest("EUR")
	eu.Operate(traveler, "add", "TEE-RED", 1)
	eu.Operate(buyer, "add", "TEE-RED", 1)
	checkout := eu.Offer(buyer)
	for _, c := range []harness.HeldCart{traveler, buyer} {
		harness.Await(t, "us has the cart", func() bool { return us.Must("GET", c.Path(), "", c.As...).Cart.TotalQuantity == 1 })
	}
	asShopper := append([]string{"Cart-Customer", "ben"}, buyer.As...) // with --dev, a caller without a customer is the back end
	harness.Expect(t, http.StatusOK, &asia.Process, "GET", checkout, "", asShopper...)
	ada := asia.CartOf([]string{"Cart-Customer", "ada"}, "EUR")
	asia.Merge(traveler, ada)
	if units := harness.Expect(t, http.StatusOK, &asia.Process, "GET", ada.Path(), "", ada.As...).Cart.TotalQuantity; units != 1 {
		t.Errorf("the customer has %d units after the login, want 1", units)
	}

	code, _, stderr := harness.Cartd(t, "regions", "forget", "eu", "--admin", asia.AdminAddr().String())
	if code != 1 || !strings.Contains(stderr, `eu is still reachable from the region "us"`) {
		t.Errorf("forgetting eu in asia: exit code %d: %s", code, stderr)
	}
}
