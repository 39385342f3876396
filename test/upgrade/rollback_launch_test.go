//go:build release

package upgrade

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollbackSalesLimit checks that this build and a release show the units that the other has sold.
func TestUpgradeRollbackSalesLimit(t *testing.T) {
	forReleasesSince(t, released.Fifth, func(t *testing.T, release released.Release) {
		s := &shop{t: t, Merchant: harness.NewMerchant(t)}
		products := filetest.New(t, "sku,price,currency,sales_limit\nMUG,10.00,EUR,4\n")
		d := &standalone{t: t, args: s.Args("--data-dir", t.TempDir(), "--products", products, "--products-stock")}
		s.nodes = d.run(release.Program(t))
		wants := []struct{ sold, status string }{{`"sold":2`, "available"}, {`"sold":4`, "sold_out"}}
		for i, step := range changesOf(t, release) {
			want := wants[i]
			s.payOnSecondAttempt(s.open(s.node().Guest("EUR"), s.BackEnd))
			s.nodes = d.run(step.to)
			if limits := s.succeed("GET", "/v1/sales-limits", "", s.Office...); !strings.Contains(string(limits.Body), want.sold) {
				t.Errorf("got the limits %s, want %s", limits.Body, want.sold)
			}
			harness.Await(t, "the mug is "+want.status, func() bool {
				return strings.Contains(string(s.succeed("GET", "/v1/availability?currency=EUR&sku=MUG", "").Body), want.status)
			})
		}
	})
}

// TestUpgradeRollbackQuoteWithCode checks that this build and a release accept each other's id of a quote with a gift card,
// unless the card now pays another amount.
func TestUpgradeRollbackQuoteWithCode(t *testing.T) {
	forReleasesSince(t, released.Fifth, func(t *testing.T, release released.Release) {
		backEnd := harness.StartShop(t, 60)
		setDiscounts := func(card, other string) { // the totals are equal, so only the card's amount differs
			backEnd.Intercept(func(w http.ResponseWriter, r *http.Request, endpoint http.Handler) {
				if r.URL.Path != "/quote" {
					endpoint.ServeHTTP(w, r)
					return
				}
				w.Header().Set("Content-Type", "application/json")
				_, _ = io.WriteString(w, `{"adjustments":[{"type":"discount","label":"Card","discount_code":"CARD","amount":`+card+`},`+
					`{"type":"discount","label":"Sale","amount":`+other+`}]}`)
			})
		}
		d := &standalone{t: t, args: harness.NewMerchant(t).Args(slices.Concat(backEnd.Args(), []string{"--data-dir", t.TempDir()})...)}
		n := d.run(release.Program(t))[0]
		for _, step := range changesOf(t, release) {
			setDiscounts("-100", "-200")
			c := n.Guest("EUR")
			n.Operate(c, "add", "MUG", 1)
			n.Insist("PUT", c.Path()+"/discount-codes/CARD", "", c.As...)
			shown, headers := n.Quote(c)
			if shown.ID == nil {
				t.Fatalf("got the quote %+v, want one with an id", shown)
			}
			body := `{"quote_id":"` + *shown.ID + `"}`

			n = d.run(step.to)[0]
			setDiscounts("-200", "-100")
			harness.Expect(t, http.StatusConflict, n, "POST", c.Path()+"/checkout", body, headers...)
			setDiscounts("-100", "-200")
			harness.Expect(t, http.StatusCreated, n, "POST", c.Path()+"/checkout", body, headers...)
		}
	})
}
