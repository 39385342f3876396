//go:build release && linux

package bench

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// The counts are those in docs/reference/database.md.
func TestLedgerRoundTrips(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	want := roundTrips{opening: 2, reading: 2, paying: 2, referencing: 1, completing: 2}
	for _, opening := range []string{"", holdOn("key")} {
		if got := ledgerRoundTrips(t, opening); got != want {
			t.Errorf("a sale that opens with %q takes the round trips %+v, want %+v", opening, got, want)
		}
	}
}

type roundTrips struct{ opening, reading, paying, referencing, completing int64 }

// ledgerRoundTrips counts, on the wire, the round trips to the ledger for a sale that opens with the given body. It
// returns the minimum over several sales, because background work is counted too.
func ledgerRoundTrips(t testing.TB, opening string) roundTrips {
	counter := pgtest.NewCounter(t, pgtest.New(t))
	trips := func() int64 {
		n, _ := counter.Take()
		return int64(n)
	}
	p := harness.Start(t, t.TempDir(), "--ledger-url", counter.URL)
	least := roundTrips{math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64, math.MaxInt64}
	for range 20 {
		u := harness.PurchaseOf(harness.Expect(t, http.StatusCreated, p, "POST", "/v1/carts", pricedCart))
		counter.Take()
		id := harness.Expect(t, http.StatusCreated, p, "POST", u.Path()+"/checkout", opening, u.Opening...).Cart.ID
		least.opening = min(least.opening, trips())
		harness.Expect(t, http.StatusOK, p, "GET", "/v1/checkouts/"+id, "")
		least.reading = min(least.reading, trips())
		harness.Expect(t, http.StatusCreated, p, "POST", "/v1/checkouts/"+id+"/payments", "")
		least.paying = min(least.paying, trips())
		harness.Expect(t, http.StatusOK, p, "PATCH", "/v1/checkouts/"+id+"/payments/1", `{"reference":"pay-1"}`)
		least.referencing = min(least.referencing, trips())
		harness.Expect(t, http.StatusOK, p, "POST", harness.CompletionPath(id), "{}")
		least.completing = min(least.completing, trips())
	}
	return least
}

// TestCallsPerOpening opens a checkout of 100 lines, none of which is cached.
func TestCallsPerOpening(t *testing.T) {
	t.Parallel()
	shop := harness.StartShop(t, 0)
	p, c := startWithCart(t, shop, 100)
	_, opening := p.Quote(c)
	lookups, quotes := shop.Lookups.Load(), shop.Quotes.Load()
	total := harness.ExpectedTotal(100*harness.ShopPrice + harness.ShopShipping)
	harness.Expect(t, http.StatusCreated, p, "POST", c.Path()+"/checkout", total, opening...)
	lookups, quotes = shop.Lookups.Load()-lookups, shop.Quotes.Load()-quotes
	if lookups != 1 || quotes != 1 {
		t.Errorf("opening made %d catalog lookups and %d quotes, want one each", lookups, quotes)
	}
}

func TestWarmCacheMakesNoCalls(t *testing.T) {
	t.Parallel()
	shop := harness.StartShop(t, 3600)
	p, c := startWithCart(t, shop, len(skus))
	before := shop.Lookups.Load()
	for _, add := range adds {
		harness.Expect(t, http.StatusOK, p, "POST", c.Path()+addPath, add, c.As...)
		harness.Expect(t, http.StatusOK, p, "GET", c.Path(), "", c.As...)
	}
	if calls := shop.Lookups.Load() - before + shop.Quotes.Load(); calls > 0 {
		t.Errorf("reads and adds with a warm cache called the shop %d times", calls)
	}
}

// startWithCart starts a node without --dev that uses the shop's endpoints, and creates a guest's cart of n lines.
func startWithCart(t *testing.T, shop *harness.Shop, n int) (*harness.Process, harness.HeldCart) {
	p := harness.Start(t, t.TempDir(), append(shop.Args(), "--dev=false", "--rate-limit", "0")...)
	lines := make([]string, n)
	for i := range lines {
		lines[i] = fmt.Sprintf(`{"sku":"SKU-%04d"}`, i)
	}
	body := `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
	return p, harness.HeldByGuest(harness.Expect(t, http.StatusCreated, p, "POST", "/v1/carts", body))
}
