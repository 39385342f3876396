package backend

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

func mustFetch(t *testing.T, ctx context.Context, c *Catalog, items ...rules.Item) []rules.Listing {
	t.Helper()
	listings, err := c.Fetch(ctx, "EUR", items)
	if err != nil {
		t.Errorf("Fetch: %v", err)
	}
	return listings
}

func wantCached(t *testing.T, c *Catalog, it rules.Item, want cart.Freshness) {
	t.Helper()
	if _, got := c.Cached("EUR", it); got != want {
		t.Errorf("%v has freshness %v, want %v", it, got, want)
	}
}

func TestLookupRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			const want = `{"type":"catalog.lookup","currency":"EUR","items":[{"sku":"CAFÉ","options":{"a":"\"","b":"2"}},{"sku":"GONE","options":{}}]}`
			if body, _ := io.ReadAll(r.Body); string(body) != want {
				t.Errorf("got %s, want %s", body, want)
			}
			_, _ = io.WriteString(w, `{"items":[{"sku":"CAFE\u0301 ","unit_price":5}]}`)
		})
		c, options := s.catalog(), []string{"a", `"`, "b", "2"}
		got := mustFetch(t, t.Context(), c, item(" CAFE\u0301", options...), item("GONE"), item("CAFÉ", options...))
		if len(got) != 3 || got[0].UnitPrice != 5 || got[1].ForSale || got[2].UnitPrice != 5 {
			t.Errorf("got %+v", got)
		}
		wantCached(t, c, item(`="CAFÉ"`, options...), cart.Fresh)
		wantCached(t, c, item("CAFÉ", "a", "other"), cart.Missing) // these options may have a price of their own
		if _, got := c.Cached("USD", item("GONE")); got != cart.Missing {
			t.Errorf("another currency has freshness %v", got)
		}
	})
}

func TestCacheExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sell(t, time.Second))
		c := s.catalog()
		mustFetch(t, t.Context(), c, item("P"), item("GONE"))
		synctest.Sleep(defaultTTL - time.Second - time.Millisecond) // the ttl includes the request's duration
		wantCached(t, c, item("P"), cart.Fresh)
		wantCached(t, c, item("GONE"), cart.Fresh)
		synctest.Sleep(time.Millisecond)
		wantCached(t, c, item("P"), cart.Stale)
		wantCached(t, c, item("GONE"), cart.Missing)

		s.use(respond("<html>"))
		c.Refresh("EUR", []rules.Item{item("P")})
		s.wantRequests(2)
		wantCached(t, c, item("P"), cart.Stale)

		s.use(respond(`{"items":[],"ttl":5}`))
		c.Refresh("EUR", []rules.Item{item("P")})
		s.wantRequests(3)
		if l, freshness := c.Cached("EUR", item("P")); l.ForSale || freshness != cart.Fresh {
			t.Errorf("after its withdrawal: got %+v, %v", l, freshness)
		}
		synctest.Sleep(5 * time.Second)
		wantCached(t, c, item("P"), cart.Missing)
		if got := c.Stats(); got.Hits != 3 || got.Expired != 2 || got.Misses != 2 || got.Entries != 2 {
			t.Errorf("got %+v", got)
		}
	})
}

func TestLateResponseFillsCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newShop(t, sell(t, time.Second)).catalog()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		if _, err := c.Fetch(ctx, "EUR", []rules.Item{item("P")}); err == nil {
			t.Error("Fetch outlived its context")
		}
		synctest.Sleep(time.Second)
		wantCached(t, c, item("P"), cart.Fresh)
	})
}

func TestShoppersShareLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sell(t, 50*time.Millisecond))
		c, products := s.catalog(), numbered("P", 100)
		var shoppers sync.WaitGroup
		for i := range 1000 {
			shoppers.Go(func() { mustFetch(t, t.Context(), c, products[i%len(products)]) })
		}
		shoppers.Wait()
		if requests := s.count(); requests > laneLimits[unknownLane].requests+1 {
			t.Errorf("got %d requests, want one more than can be in flight", requests)
		}
	})
}

func TestOpeningsShareALookupOfAFreshItem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sell(t, 50*time.Millisecond))
		c := s.catalog()
		mustFetch(t, t.Context(), c, item("P"))
		var openings sync.WaitGroup
		for range 100 {
			openings.Go(func() { mustFetch(t, cart.ForCheckout(t.Context()), c, item("P")) })
		}
		openings.Wait()
		s.wantRequests(2)
	})
}

func TestLongCartsAreSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sell(t, 50*time.Millisecond))
		c, checkout := s.catalog(), cart.ForCheckout(t.Context())
		mustFetch(t, checkout, c, numbered("P", 100)...)
		s.wantRequests(1)
		for i, l := range mustFetch(t, checkout, c, numbered("P", 1001)...) {
			if !l.ForSale {
				t.Fatalf("item %d is not for sale", i)
			}
		}
		s.wantRequests(12)
	})
}

func TestRequestsHaveOneCurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if strings.Contains(string(body), "EUR") && strings.Contains(string(body), "USD") {
				t.Errorf("got %s", body)
			}
			time.Sleep(time.Millisecond)
			_, _ = io.WriteString(w, validForBoth)
		}).catalog()
		for _, currency := range []string{"EUR", "USD"} {
			for _, it := range numbered(currency, 20) {
				c.Refresh(currency, []rules.Item{it})
			}
		}
		synctest.Sleep(time.Second)
		if got := c.Stats().Entries; got != 40 {
			t.Errorf("got %d entries, want 40", got)
		}
	})
}

func TestMadeUpSKUsDoNotFloodTheShop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, sell(t, 0))
		c := s.catalog()
		for _, it := range numbered("X", 2000) {
			c.Refresh("EUR", []rules.Item{it})
			synctest.Sleep(time.Second / 2000)
		}
		limit := laneLimits[unknownLane]
		if requests := s.count(); requests > int(limit.perSecond)+requestBurst {
			t.Errorf("got %d requests in a second", requests)
		}
		synctest.Sleep(time.Second)
		wantCached(t, c, item("X1999"), cart.Fresh)
	})
}

func TestMadeUpSKUsDoNotDelayOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 400 * time.Millisecond
		s := newShop(t, sell(t, delay))
		c := s.catalog()
		mustFetch(t, t.Context(), c, item("P-known"))
		c.Refresh("EUR", numbered("X", 10_000))
		c.Refresh("EUR", []rules.Item{item("P-queued")})
		c.Refresh("EUR", numbered("Y", 10_000))
		if _, err := c.Fetch(t.Context(), "EUR", []rules.Item{item("P-new")}); !hasCause(err, Overload) || !strings.Contains(s.logged(), "made-up SKUs") {
			t.Errorf("with a full queue: got %v and the log %s", err, s.logged())
		}
		began := time.Now()
		mustFetch(t, cart.ForCheckout(t.Context()), c, item("P-new"), item("P-queued"))
		mustFetch(t, t.Context(), c, item("P-known"))
		if took := time.Since(began); took != 2*delay {
			t.Errorf("a checkout and a refresh took %v, want %v each", took, delay)
		}

		flood, cancel := context.WithCancel(cart.ForCheckout(t.Context()))
		cancel() // the lookups stay queued
		_, _ = c.Fetch(flood, "EUR", numbered("Z", 10_000))
		began = time.Now()
		mustFetch(t, cart.ForCheckout(t.Context()), c, item("P-known"))
		if took := time.Since(began); took != delay {
			t.Errorf("beside checkouts with made-up SKUs, a checkout took %v, want %v", took, delay)
		}
	})
}

func TestHungCatalogBoundsResources(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, hang)
		c, idle := s.catalog(), testutil.Goroutines()
		maxWaiters, maxRequests := 0, 0
		for _, limit := range laneLimits {
			maxWaiters, maxRequests = maxWaiters+limit.waiters, maxRequests+limit.requests
		}
		var callers sync.WaitGroup
		long := strings.Repeat("x", 1000)
		for second := range 6 {
			for i := range 3000 {
				ctx := []context.Context{t.Context(), cart.ForCheckout(t.Context())}[i%2]
				callers.Go(func() {
					if _, err := c.Fetch(ctx, "EUR", []rules.Item{item(fmt.Sprint(second, "-", i), "text", long)}); err == nil {
						t.Error("a hung shop responded")
					}
				})
			}
			synctest.Wait()
			const perRequest = 6 // goroutines of the sender, the transport and the server
			if n := testutil.Goroutines() - idle; n > maxWaiters+perRequest*maxRequests {
				t.Errorf("%d goroutines after %d s", n, second)
			}
			c.mu.Lock()
			pending := len(c.pending)
			c.mu.Unlock()
			if pending > lanes*maxQueued/(2*len(long))+maxRequests*maxItems {
				t.Errorf("%d pending lookups after %d s", pending, second)
			}
			synctest.Sleep(time.Second)
		}
		callers.Wait()
		if requests := s.count(); requests > 5*maxRequests { // each takes 2 s
			t.Errorf("the shop got %d requests", requests)
		}
		s.use(sell(t, 0))
		synctest.Sleep(3 * time.Second)
		mustFetch(t, t.Context(), c, item("P"))
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.pending) > 0 || c.lanes[unknownLane].size > 0 || c.lanes[unknownLane].waiters > 0 {
			t.Errorf("after the recovery: %d pending lookups, and the lane %+v", len(c.pending), c.lanes[unknownLane])
		}
	})
}

func TestCloseEndsLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := newShop(t, hang).catalog(), time.Now()
		time.AfterFunc(time.Millisecond, c.Close)
		for range 2 {
			if _, err := c.Fetch(t.Context(), "EUR", numbered("P", 2000)); err == nil || time.Since(began) != time.Millisecond {
				t.Errorf("got %v after %v, want an error at the time of Close", err, time.Since(began))
			}
		}
	})
}

func warmCatalog(t testing.TB, it rules.Item) *Catalog {
	c := NewCatalog(Options{})
	t.Cleanup(c.Close)
	listing := rules.Listing{ForSale: true, Title: new("Mug")}
	c.cache.put(it, &entry{key: string(appendKey(nil, "EUR", it)), listing: listing, expires: time.Now().Add(time.Hour)})
	return c
}

func TestCacheHitDoesNotAllocate(t *testing.T) {
	mug := item("MUG", "color", "blue")
	c := warmCatalog(t, mug)
	wantCached(t, c, mug, cart.Fresh)
	if n := testing.AllocsPerRun(100, func() { c.Cached("EUR", mug) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}

func BenchmarkCacheHit(b *testing.B) {
	mug := item("MUG", "color", "blue")
	c := warmCatalog(b, mug)
	for b.Loop() {
		c.Cached("EUR", mug)
	}
}
