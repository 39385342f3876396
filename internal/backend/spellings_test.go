package backend

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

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

func ignoringCase(string) int { return 2 }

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
	for _, spellings := range [][]string{{"SHOE", "shoe", "Shoe", "sHOE"}, {"shoe", "SHOE"}, {"A-1", "a-1"}, {"ÄÖ", "äö"}} {
		synctest.Test(t, func(t *testing.T) {
			shop := newShop(t, sellMatching(ignoringCase))
			quotes := quotesWith(t, shop.catalog())
			first := spellings[0]
			wantKeys(t, quotes, first, "sku:"+first)
			for _, other := range spellings[1:] {
				wantKeys(t, quotes, other, "spelling:"+other+" sku:"+first)
			}
			wantKeys(t, quotes, first, "sku:"+first)

			shop.wantRequests(2*(len(spellings)+1) + 1) // only one is a probe
			if strings.Count(shop.logged(), "differ only in case") != 1 {
				t.Errorf("got the log %s", shop.logged())
			}
		})
	}
}

func TestLaterSpellingKeepsItsOwnCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quotes := quotesWith(t, newShop(t, sellMatching(ignoringCase)).catalog())
		wantKeys(t, quotes, "shoe", "sku:shoe")
		q, err := priceCheckout(t, quotes, []rules.Item{item("SHOE")}, nil, nil)
		if err != nil {
			t.Fatal(err)
		}

		merged := hold.Merge(q.Holds)
		for _, key := range []string{"sku:SHOE", "sku:shoe"} {
			if !slices.ContainsFunc(merged, func(h hold.Hold) bool { return h.Hash == hold.HashOf(key) }) {
				t.Errorf("the ledger would not count %s: %+v", key, merged)
			}
		}
	})
}

func TestProductsThatDifferInCaseKeepTheirOwnLimits(t *testing.T) {
	failsForOthers := func(sku string) int {
		if slices.Contains([]string{"SHOE", "shoe"}, sku) {
			return 2
		}
		return -1
	}
	for name, test := range map[string]struct {
		first, second string
		limitOf       func(string) int
	}{
		"same terms":             {"SHOE", "shoe", exactly(map[string]int{"SHOE": 2, "shoe": 2})},
		"one letter":             {"A-1", "a-1", exactly(map[string]int{"A-1": 2, "a-1": 3})},
		"fails for unknown SKUs": {"SHOE", "shoe", failsForOthers},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shop := newShop(t, sellMatching(test.limitOf))
				quotes := quotesWith(t, shop.catalog())
				wantKeys(t, quotes, test.first, "sku:"+test.first)
				wantKeys(t, quotes, test.second, "sku:"+test.second)
				if log := shop.logged(); log != "" {
					t.Errorf("got the log %s", log)
				}
			})
		})
	}
}

func TestCorrectedEndpointEndsTheSharedLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shop := newShop(t, sellMatching(ignoringCase))
		quotes := quotesWith(t, shop.catalog())
		wantKeys(t, quotes, "shoe", "sku:shoe")
		wantKeys(t, quotes, "SHOE", "spelling:SHOE sku:shoe")

		shop.use(sellMatching(exactly(map[string]int{"SHOE": 2})))
		synctest.Sleep(2 * defaultTTL)
		wantKeys(t, quotes, "SHOE", "sku:SHOE")
	})
}
