package backend

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
)

// sellLimited is like sell, with a sales limit for each product and a ttl of 0. It passes a request that names a donation
// to fail.
func sellLimited(t *testing.T, fail http.HandlerFunc) http.HandlerFunc {
	limited := strings.NewReplacer(`"unit_price"`, `"sales_limit":5,"unit_price"`, `"items"`, `"ttl":0,"items"`)
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		sell(t, 50*time.Millisecond)(response, r)
		if bytes.Contains(body, []byte("DONATION")) {
			fail(w, r)
			return
		}
		_, _ = limited.WriteString(w, response.Body.String())
	}
}

func serverError(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusInternalServerError)
}

func quotesWith(t *testing.T, catalog cart.LiveCatalog) *quote.Service {
	t.Helper()
	store, err := sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	carts := cart.New(cart.Options{Store: store, LiveCatalog: catalog})
	t.Cleanup(func() {
		if err := errors.Join(carts.Close(context.WithoutCancel(t.Context())), store.Close()); err != nil {
			t.Error(err)
		}
	})
	return quote.New(quote.Options{Carts: carts})
}

// wantHolds prices a checkout of product at the catalog's price, and of the items in own at a back end's.
func wantHolds(t *testing.T, quotes *quote.Service, product rules.Item, own []rules.Item, want int) {
	t.Helper()
	q, err := priceCheckout(t, quotes, []rules.Item{product}, own, nil)
	if err != nil || len(q.Holds) != want {
		t.Errorf("got %d holds and the error %v, want %d holds", len(q.Holds), err, want)
	}
}

// priceCheckout prices a checkout of the products at the catalog's price, and of the items in own at a back end's. The cart
// is filled elsewhere, so the catalog has cached none of them.
func priceCheckout(t *testing.T, quotes *quote.Service, products, own []rules.Item, holds []hold.Hold) (quote.Quote, error) {
	t.Helper()
	editor := rules.Editor{Replica: 1, Limits: rules.DefaultLimits, Trusted: true, Clock: time.Now, Now: rules.Moment{Time: time.Now()}}
	editor.Catalogue = new(rules.Catalogue)
	price := rules.Money{Amount: 100, Currency: "EUR"}
	var steps []rules.Step
	for _, it := range products {
		if err := editor.Catalogue.PutProduct(it.SKU, rules.Details{UnitPrice: &price}, nil, rules.QuantityRule{}); err != nil {
			return quote.Quote{}, err
		}
		steps = append(steps, rules.Step{Command: rules.Add{Line: rules.LineRef{SKU: it.SKU}, Quantity: 1}})
	}
	for _, it := range own {
		details := rules.Details{UnitPrice: &rules.Money{Amount: 500, Currency: "EUR"}}
		steps = append(steps, rules.Step{Command: rules.Add{Line: rules.LineRef{SKU: it.SKU}, Quantity: 1, Details: details}})
	}
	created, err := editor.Create(t.Context(), "EUR", rules.NewToken(), steps)
	if err != nil {
		return quote.Quote{}, err
	}
	id := rules.NewID()
	var offer rules.View
	offer.Read(id, created.State, editor.Limits)
	q, _, err := quotes.Open(id, cart.Access{Trusted: true}, nil).Price(t.Context(), created.State, &offer, quote.Response{Holds: holds})
	return q, err
}

func withStatus(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

func isUnavailable(err error) bool {
	e, ok := errors.AsType[*rules.Error](err)
	return ok && e.Reason == quote.Unavailable
}

func TestUncachedLimitWaitsForTheCatalog(t *testing.T) {
	for name, down := range map[string]http.HandlerFunc{
		"error":        serverError,
		"not found":    withStatus(http.StatusNotFound),
		"holding page": respond("<html>Back soon</html>"),
		"no response":  hang,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				shop := newShop(t, down)
				quotes := quotesWith(t, shop.catalog())
				present := []rules.Item{item("PRESENT")}
				if _, err := priceCheckout(t, quotes, nil, present, nil); !isUnavailable(err) {
					t.Errorf("got %v from a node that has just started", err)
				}

				shop.use(sellLimited(t, serverError))
				wantHolds(t, quotes, item("P"), []rules.Item{item("FEE")}, 1)
				shop.use(down)
				synctest.Sleep(time.Hour)
				if _, err := priceCheckout(t, quotes, nil, present, nil); !isUnavailable(err) {
					t.Errorf("got %v from a node that knows other products", err)
				}
				if _, err := priceCheckout(t, quotes, nil, []rules.Item{item("FEE")}, nil); err != nil {
					t.Errorf("got %v for an item that had no limit", err)
				}
				own := []hold.Hold{{Key: hold.SKUKey("PRESENT"), Quantity: 1, Limit: 5}}
				if _, err := priceCheckout(t, quotes, nil, present, own); err != nil {
					t.Errorf("got %v for a line with the back end's own hold", err)
				}
			})
		})
	}
}

func TestDonationAloneSellsWhileTheCatalogWorks(t *testing.T) {
	for status, busy := range map[int]bool{404: false, 500: false, 429: true, 503: true} {
		synctest.Test(t, func(t *testing.T) {
			quotes := quotesWith(t, newShop(t, sellLimited(t, withStatus(status))).catalog())
			wantHolds(t, quotes, item("P"), nil, 1)
			_, err := priceCheckout(t, quotes, nil, []rules.Item{item("DONATION")}, nil)
			if isUnavailable(err) != busy || (err != nil) != busy {
				t.Errorf("status %d: got %v", status, err)
			}
		})
	}
}

func TestFailedLookupOfADonation(t *testing.T) {
	for name, test := range map[string]struct {
		fail      http.HandlerFunc
		gifts     int
		onlyFetch bool
	}{
		"error":                   {fail: serverError, gifts: 1},
		"invalid response":        {fail: respond(`{"error":"unknown"}`), gifts: 1},
		"no response":             {fail: hang, gifts: 1},
		"shared request":          {fail: serverError, gifts: 150},
		"a program's own catalog": {fail: serverError, gifts: 2, onlyFetch: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var catalog cart.LiveCatalog = newShop(t, sellLimited(t, test.fail)).catalog()
				if test.onlyFetch {
					catalog = struct{ cart.LiveCatalog }{catalog}
				}
				own := slices.Concat(numbered("DONATION", 1), numbered("PRESENT", test.gifts))
				wantHolds(t, quotesWith(t, catalog), item("P"), own, 1+test.gifts)
			})
		})
	}
}

func TestDonationsSpareOtherShoppers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quotes := quotesWith(t, newShop(t, sellLimited(t, serverError)).catalog())
		var shoppers sync.WaitGroup
		for _, product := range numbered("P", 30) {
			own := []rules.Item{item("DONATION-" + product.SKU), item("PRESENT-" + product.SKU)}
			shoppers.Go(func() { wantHolds(t, quotes, product, own, 2) })
		}
		shoppers.Wait()
	})
}

func TestLimitSurvivesAFailingRequestInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		catalog := newShop(t, sellLimited(t, serverError)).catalog()
		quotes := quotesWith(t, catalog)
		own := []rules.Item{item("DONATION"), item("PRESENT")}
		catalog.Refresh("EUR", own)
		synctest.Wait()
		wantHolds(t, quotes, item("P"), own, 2)
	})
}

func TestManyLimitsShareRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sellLimited(t, serverError))
		wantHolds(t, quotesWith(t, s.catalog()), item("P"), numbered("PRESENT", 4*maxItems), 1+4*maxItems)
		s.wantRequests(5)
	})
}
