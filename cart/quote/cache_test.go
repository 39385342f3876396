package quote

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

func TestCacheIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cache
		large := Response{Messages: []Message{{Detail: strings.Repeat("x", 1<<20)}}}
		put := func(id rules.ID, version uint64) {
			if _, _, err := c.get(t.Context(), id, version, func() (Response, error) { return large, nil }); err != nil {
				t.Fatal(err)
			}
		}
		for i := range 100 {
			put(rules.ID{byte(i)}, 0)
			put(rules.ID{byte(i)}, 1)
		}
		if len(c.entries) != 15 || c.queue.Len() != 15 || c.size != 15*sizeOf(&large) {
			t.Errorf("got %d entries, %d queued, of %d bytes", len(c.entries), c.queue.Len(), c.size)
		}
		synctest.Sleep(cacheTime)
		put(rules.ID{}, 0)
		if len(c.entries) != 1 {
			t.Errorf("%d entries are left, want 1", len(c.entries))
		}
	})
}

func TestCacheSharesACallUnlessItsRequestIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c cache
		var requests sync.WaitGroup
		first, cancel := context.WithCancel(t.Context())
		requests.Go(func() {
			_, _, _ = c.get(first, rules.ID{}, 0, func() (Response, error) {
				<-first.Done()
				return Response{}, first.Err()
			})
		})
		synctest.Wait()
		calls := 0
		for range 5 {
			requests.Go(func() {
				_, _, err := c.get(t.Context(), rules.ID{}, 0, func() (Response, error) {
					calls++
					time.Sleep(time.Second)
					return Response{}, nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		cancel()
		requests.Wait()
		if calls != 1 {
			t.Errorf("got %d calls, want 1", calls)
		}
	})
}

func TestOpeningDoesNotWaitForADisplayQuote(t *testing.T) {
	var c cache
	id := rules.NewID()
	c.find(id, 1) // never filled, like a quote that is held back
	ctx, cancel := context.WithTimeout(cart.ForCheckout(t.Context()), 10*time.Second)
	defer cancel()
	if _, shared, err := c.get(ctx, id, 1, func() (Response, error) { return Response{}, nil }); shared || err != nil {
		t.Errorf("shared: %v; error: %v", shared, err)
	}
}
