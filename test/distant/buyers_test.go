//go:build release && linux

package distant

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	payersPerRegion = 4
	// purchaseTimeout outlasts the blackout, the recovery, and the check that ends an interrupted payment attempt.
	purchaseTimeout = 4 * time.Minute
)

// buyers buy one cart after another in both regions, and record their orders.
type buyers struct {
	t         *testing.T
	running   sync.WaitGroup
	finishing atomic.Bool

	mu     sync.Mutex
	orders []order
}

func startBuyers(t *testing.T, shop *harness.DistantShop) *buyers {
	b := &buyers{t: t}
	t.Cleanup(b.finish)

	random := testutil.Rand(t)
	for i, home := range shop.Regions() {
		p := purchase{random: random, provider: shop.Provider, home: home, other: shop.Regions()[1-i]}
		for range payersPerRegion {
			b.running.Go(func() { b.repeat(p.pay) })
		}
		b.running.Go(func() { b.repeat(p.completeInBothRegions) })
	}
	return b
}

func (b *buyers) repeat(buy func(context.Context) (order, error)) {
	for !b.finishing.Load() {
		ctx, cancel := context.WithTimeout(b.t.Context(), purchaseTimeout)
		o, err := buy(ctx)
		cancel()
		if err != nil {
			if b.t.Context().Err() == nil {
				b.t.Errorf("a purchase failed: %v", err)
			}
			return
		}

		b.mu.Lock()
		b.orders = append(b.orders, o)
		b.mu.Unlock()
	}
}

// finish waits for the current purchases, so that none has an unknown outcome.
func (b *buyers) finish() {
	b.finishing.Store(true)
	b.running.Wait()
}

// awaitOrders waits until a region has sold n carts that were created after since. Each order has its own timeout, so a slow
// machine passes and a stalled checkout does not.
func (b *buyers) awaitOrders(r *harness.LinkedRegion, since time.Time, n int) {
	b.t.Helper()
	for i := range n {
		what := fmt.Sprintf("the %s region takes order %d of %d", r.Name, i+1, n)
		harness.Await(b.t, what, func() bool { return b.countOrders(r, since) > i })
	}
}

func (b *buyers) countOrders(r *harness.LinkedRegion, since time.Time) (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, o := range b.orders {
		if o.seller == r && o.began.After(since) {
			n++
		}
	}
	return n
}
