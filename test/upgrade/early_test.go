//go:build release

package upgrade

// These tests open the data of the releases that are too early for the stories.

import (
	"crypto/rand"
	"net/http"
	"reflect"
	"slices"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// patientWithShop keeps a loaded machine from causing a quote without a total.
var patientWithShop = []string{"--quote-timeout", "10s"}

// TestUpgradeSelling checks that this build quotes and sells what the releases without quotes and payment attempts stored.
func TestUpgradeSelling(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name      string
		from      released.Release
		endpoints bool  // upgraded nodes start with --catalog-url and --quote-url
		total     int64 // of the old cart's quote
	}{
		// Release 0.1.0 did not mark a back end's prices, so they follow the catalog.
		{"0.1.0", released.First, true, 2*harness.ShopPrice + harness.ShopShipping},
		{"0.2.0", released.Second, false, 2000},
		{"0.2.0 with the shop's endpoints", released.Second, true, 2000 + harness.ShopShipping},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			s := &shop{t: t, Merchant: harness.NewMerchant(t)}
			hasCheckouts := test.from != released.First
			oldArgs, newArgs := s.Args(), s.Args()
			if !hasCheckouts {
				oldArgs = append([]string{"--api-keys-file", s.APIKeys}, withoutDev...)
			}
			if test.endpoints {
				newArgs = slices.Concat(newArgs, harness.StartShop(t, 60).Args(), patientWithShop)
			}

			r := newMixedRegion(t, pgtest.New(t), test.from.Program(t), oldArgs...)
			s.nodes = r.processes()[:1]
			c := s.cartOfMugs()
			useCheckouts := func() {}
			if hasCheckouts {
				useCheckouts = s.checkoutsWithoutAttempts()
			}

			r.Args = slices.Concat(regionArgs, newArgs)
			r.stopAndStart(currentProgram(t))
			r.awaitOutdated()
			s.nodes = r.processes()[1:2]

			if q, _ := s.node().Quote(c); q.Total == nil || q.Total.Amount != test.total {
				t.Errorf("the old cart's quote is %+v, want a total of %d", q, test.total)
			}
			useCheckouts()
		})
	}
}

func (s *shop) cartOfMugs() harness.HeldCart {
	s.t.Helper()
	c := s.node().Guest("EUR")
	s.node().Insist("POST", c.Path()+"/line-items", mugs, s.BackEnd...)
	return c
}

// checkoutsWithoutAttempts leaves an open checkout and a sale. The next release pays the first with an attempt, and finds the
// second by its order id.
func (s *shop) checkoutsWithoutAttempts() func() {
	open := s.node().Offer(s.cartOfMugs())
	sold := s.node().Offer(s.cartOfMugs())
	orderID := rand.Text()
	s.node().Insist("POST", sold+"/complete", `{"order_id":"`+orderID+`"}`, s.BackEnd...)

	return func() {
		started := harness.Expect(s.t, http.StatusCreated, s.node(), "POST", open+"/payments", "", s.BackEnd...)
		if harness.Decode[client.PaymentAttempt](s.t, started).Total.Amount != 2000 {
			s.t.Errorf("the attempt for the old checkout is %s, want a total of 2000", started.Body)
		}
		s.node().Insist("POST", open+"/complete", `{"attempt":1}`, s.BackEnd...)

		listed := s.node().Insist("GET", "/v1/checkouts?order=newest&completed_from=2026-01-01T00:00:00Z&order_id="+orderID, "", s.Office...)
		found := harness.Decode[client.CheckoutList](s.t, listed).Checkouts
		if len(found) != 1 || "/v1/checkouts/"+found[0].ID != sold || found[0].Total == nil || found[0].Total.Amount != 2000 {
			s.t.Errorf("found %s, want only %s, with a total of 2000", listed.Body, sold)
		}
	}
}

// TestUpgradeRepricing checks that this build reprices a cart of 0.2.0 before it sells it, without moving its expiry.
func TestUpgradeRepricing(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	d := &standalone{t: t}
	sellAt := func(price, program string) *harness.Process {
		d.args = []string{"--database-url", url, "--products", filetest.New(t, "sku,price,currency\nMUG,"+price+",EUR\n")}
		return d.run(program)[0]
	}

	n := sellAt("14.00", released.Second.Program(t))
	c := n.Guest("EUR")
	before := n.Operate(c, "add", "MUG", 1).Cart

	n = sellAt("15.00", currentProgram(t))
	var opened harness.Response
	harness.Await(t, "checkouts are served", func() bool {
		opened = n.OfferAll(c.Path())
		return opened.Status != http.StatusServiceUnavailable
	})

	after := n.Insist("GET", c.Path(), "").Cart
	subtotals := []int64{before.Subtotal.Amount, after.Subtotal.Amount}
	if opened.Status != http.StatusConflict || !slices.Equal(subtotals, []int64{1400, 1500}) || !after.ExpiresAt.Equal(before.ExpiresAt) {
		t.Fatalf("opening returned %d, and the cart went from %+v to %+v", opened.Status, before, after)
	}
	if sold := n.MustDo("GET", n.SellAll(c.Path()), ""); sold.Cart.Subtotal.Amount != 1500 {
		t.Errorf("sold %s, want a subtotal of 1500", sold.Body)
	}
}

// TestUpgradeWholeCart checks that this build recognizes the writes and checkouts of 0.3.0, which knew no selections, and
// responds alike when they are repeated.
func TestUpgradeWholeCart(t *testing.T) {
	t.Parallel()
	const addressed = `{"shipping_address":{"name":"Ada Lovelace","country":"DE"},"billing_address":{"country":"GB"},"shipping_option":"standard"}`
	s := &shop{t: t, Merchant: harness.NewMerchant(t)}
	d := &standalone{t: t, args: slices.Concat(s.Args("--data-dir", t.TempDir()), harness.StartShop(t, 60).Args(), patientWithShop)}
	s.nodes = d.run(released.Third.Program(t))

	c := s.cartOfMugs()
	s.node().Insist("POST", c.Path()+"/line-items", harness.OneTee, c.As...)
	s.node().Quote(c) // prices the line if the add did not wait for the catalog
	responses := func() (all []map[string]any) {
		patched := s.succeed("PATCH", c.Path(), addressed, append([]string{"Idempotency-Key", "address"}, c.As...)...)
		quoted := s.succeed("POST", c.Path()+"/quote", "{}", c.As...)
		opened := s.succeed("POST", c.Path()+"/checkout", "", slices.Concat(contextOf(quoted), s.BackEnd)...)
		for _, a := range []harness.Response{patched, quoted, opened} {
			body := harness.Decode[map[string]any](t, a)
			quote, _ := body["quote"].(map[string]any)
			delete(quote, "id") // these fields are new
			delete(quote, "subtotal")
			delete(body, "country")
			all = append(all, body)
		}
		return all
	}

	before := responses()
	s.nodes = d.run(currentProgram(t))
	if after := responses(); !reflect.DeepEqual(before, after) {
		t.Errorf("this build responds with\n%v\ninstead of\n%v", after, before)
	}
}
