package backend

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// sellMatching is a catalog endpoint that lists a requested SKU, in the requested spelling, if limitOf returns a limit for
// it. It leaves out a SKU whose limit is 0, and fails for a negative one.
func sellMatching(limitOf func(sku string) int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Items []struct{ SKU string } }
		_ = json.NewDecoder(r.Body).Decode(&request)
		var sold []string
		for _, it := range request.Items {
			switch limit := limitOf(it.SKU); {
			case limit < 0:
				w.WriteHeader(http.StatusInternalServerError)
				return
			case limit > 0:
				sold = append(sold, fmt.Sprintf(`{"sku":%q,"unit_price":100,"sales_limit":%d}`, it.SKU, limit))
			}
		}
		_, _ = fmt.Fprintf(w, `{"items":[%s]}`, strings.Join(sold, ","))
	}
}

func matchingAll(string) int { return 2 }

func exactly(limits map[string]int) func(string) int {
	return func(sku string) int { return limits[sku] }
}

// wantKeys checks the keys of the holds of a checkout with one unit of sku, at the catalog's price and at a back end's.
func wantKeys(t *testing.T, quotes *quote.Service, sku, want string) {
	t.Helper()
	line := []rules.Item{item(sku)}
	for _, lines := range [][2][]rules.Item{{line, nil}, {nil, line}} {
		q, err := priceCheckout(t, quotes, lines[0], lines[1], nil)
		var keys []string
		for _, h := range q.Holds {
			keys = append(keys, strings.Repeat(h.Key, int(h.Quantity)))
		}
		if got := strings.Join(keys, " "); err != nil || got != want {
			t.Errorf("%s: got the holds %q and the error %v, want %q", sku, got, err, want)
		}
	}
}

func TestSpellingsOfOneProductShareItsLimit(t *testing.T) {
	for plain, others := range map[string][]string{"SHOE": {"shoe", "Shoe", "SHÖE", "0shoé"}, "42": {"042", "0042"}} {
		synctest.Test(t, func(t *testing.T) {
			shop := newShop(t, sellMatching(matchingAll))
			quotes := quotesWith(t, shop.catalog())
			for _, other := range others { // the node has not seen the plain spelling
				wantKeys(t, quotes, other, "sku:"+other+" spelling:"+plain)
			}
			wantKeys(t, quotes, plain, "sku:"+plain)

			shop.wantRequests(2*(len(others)+1) + len(others)) // one probe for each spelling
			if strings.Count(shop.logged(), "seem to be one product") != 1 {
				t.Errorf("got the log %s", shop.logged())
			}
		})
	}
}

func TestEndpointThatKeepsLeadingZeros(t *testing.T) {
	for shared, fold := range map[string]func(string) string{
		"0CAFÉ": strings.ToUpper,
		"0CAFE": func(sku string) string { return strings.ReplaceAll(strings.ToUpper(sku), "É", "E") },
	} {
		synctest.Test(t, func(t *testing.T) {
			limitOf := func(sku string) int { return map[string]int{shared: 2}[fold(sku)] }
			quotes := quotesWith(t, newShop(t, sellMatching(limitOf)).catalog())
			wantKeys(t, quotes, "0café", "sku:0café spelling:"+shared)
			wantKeys(t, quotes, shared, "sku:"+shared)
		})
	}
}

func TestSlowEndpointSharesALimitToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		catalog := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(quote.DefaultTimeout * 2 / 3)
			sellMatching(matchingAll)(w, r)
		}).catalog()
		if _, err := catalog.Fetch(t.Context(), "EUR", []rules.Item{item("shoe")}); err != nil {
			t.Fatal(err)
		}

		synctest.Sleep(quote.DefaultTimeout)
		wantKeys(t, quotesWith(t, catalog), "shoe", "sku:shoe spelling:SHOE")
	})
}

// A shop books the quantities of the holds with the prefix sku:, and the ledger counts by hash.
func TestSpellingsAreBookedOnceAndCountedTwice(t *testing.T) {
	for _, skus := range [][]string{{"shoe"}, {"shoe", "SHOE"}, {"shoe", "Shoe"}, {"SHOE", "shoe", "Shoe"}} {
		synctest.Test(t, func(t *testing.T) {
			var items []rules.Item
			for _, sku := range skus {
				items = append(items, item(sku))
			}
			q, err := priceCheckout(t, quotesWith(t, newShop(t, sellMatching(matchingAll)).catalog()), items, nil, nil)
			if err != nil {
				t.Fatal(err)
			}

			var booked int64
			counted := make(map[hold.Hash]int64)
			for _, h := range hold.Merge(q.Holds) {
				counted[h.Hash] = h.Quantity
				if strings.HasPrefix(h.Key, "sku:") {
					booked += h.Quantity
				}
			}
			units := int64(len(skus))
			if booked != units || counted[hold.HashOf("sku:SHOE")] != units || counted[hold.HashOf("sku:shoe")] != 1 {
				t.Errorf("%v: got the holds %+v", skus, hold.Merge(q.Holds))
			}
		})
	}
}

func TestProductsWithSimilarSKUsKeepTheirOwnLimits(t *testing.T) {
	failsForOthers := func(sku string) int { return cmp.Or(map[string]int{"shoe": 2}[sku], -1) }
	hangsForOthers := func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bytes.Contains(body, []byte("SHOE")) {
			<-r.Context().Done()
			return
		}
		_, _ = io.WriteString(w, `{"items":[{"sku":"shoe","unit_price":100,"sales_limit":2}]}`)
	}
	const twoTitles = `{"items":[{"sku":"shoe","title":"Left","unit_price":100,"sales_limit":2},
		{"sku":"SHOE","title":"Right","unit_price":100,"sales_limit":2}]}`

	for name, endpoint := range map[string]http.HandlerFunc{
		"exact match":            sellMatching(exactly(map[string]int{"shoe": 2})),
		"another limit":          sellMatching(exactly(map[string]int{"shoe": 2, "SHOE": 3})),
		"another title":          respond(twoTitles),
		"the shop's spelling":    respond(`{"items":[{"sku":"shoe","unit_price":100,"sales_limit":2}]}`),
		"fails for unknown SKUs": sellMatching(failsForOthers),
		"hangs for unknown SKUs": hangsForOthers,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shop := newShop(t, endpoint)
				catalog := shop.catalog()
				wantKeys(t, quotesWith(t, catalog), "shoe", "sku:shoe")
				if stats := catalog.Stats(); stats.LastError != nil || len(catalog.LimitWarnings()) > 0 {
					t.Errorf("got the error %v and the warnings %q", stats.LastError, catalog.LimitWarnings())
				}
			})
		})
	}
}

func TestOnlyLimitedItemsAreProbedAndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		items := []rules.Item{item("a"), item("b"), item("c")}
		shop := newShop(t, respond(`{"items":[{"sku":"a","unit_price":1},{"sku":"b","unit_price":1},{"sku":"c","unit_price":1}]}`))
		catalog := shop.catalog()
		fetch := func(requests int) {
			t.Helper()
			if _, err := catalog.Fetch(t.Context(), "EUR", items); err != nil {
				t.Fatal(err)
			}
			shop.wantRequests(requests)
		}

		fetch(1)
		shop.use(sellMatching(matchingAll))
		fetch(3)
		fetch(4)
	})
}

func TestSharedSpellingLastsUntilAProbeSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shop := newShop(t, sellMatching(matchingAll))
		quotes := quotesWith(t, shop.catalog())
		wantKeys(t, quotes, "shoe", "sku:shoe spelling:SHOE")

		shop.use(sellMatching(exactly(map[string]int{"shoe": 2, "SHOE": -1})))
		synctest.Sleep(2 * reprobeAfter)
		wantKeys(t, quotes, "shoe", "sku:shoe spelling:SHOE")

		shop.use(sellMatching(exactly(map[string]int{"shoe": 2})))
		synctest.Sleep(2 * reprobeAfter)
		wantKeys(t, quotes, "shoe", "sku:shoe")
	})
}
