package hold

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// cached is a running cache with its ledger, which counts the sales of SHOE.
type cached struct {
	*Cache
	t           *testing.T
	delay       time.Duration // of each response
	sold, reads atomic.Int64
	batch       atomic.Int64 // the number of SKUs in the last read
	down        atomic.Bool
}

func (c *cached) ProductUsages(ctx context.Context, skus []string) (map[string]Usage, error) {
	c.reads.Add(1)
	c.batch.Store(int64(len(skus)))
	usages := map[string]Usage{"SHOE": {Sold: c.sold.Load()}}
	select {
	case <-time.After(c.delay):
	case <-ctx.Done():
	}
	if c.down.Load() {
		return nil, errors.New("the ledger is down")
	}
	return usages, nil
}

func withCache(t *testing.T, delay time.Duration, test func(*cached)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cached{Cache: NewCache(nil), t: t, delay: delay}
		go c.Run(t.Context(), c.ProductUsages)
		test(c)
	})
}

// want reads SHOE, which must never take more than 100 ms.
func (c *cached) want(when string, want Reading) {
	c.t.Helper()
	began := time.Now()
	got := c.Read(c.t.Context(), []string{"SHOE"})[0]
	if took := time.Since(began); got != want || took > 100*time.Millisecond {
		c.t.Fatalf("%s: got %+v after %v, want %+v", when, got, took, want)
	}
}

func fresh(sold int64) Reading { return Reading{Usage: Usage{Sold: sold}, Fresh: true} }

func TestCrowdCostsOneReadASecond(t *testing.T) {
	withCache(t, 10*time.Millisecond, func(c *cached) {
		synctest.Sleep(time.Hour + refreshEvery/2)
		if reads := c.reads.Load(); reads != 0 {
			c.t.Errorf("got %d reads without limited products", reads)
		}
		c.sold.Store(7)
		for range 10_000 {
			c.want("in the crowd", fresh(7))
			synctest.Sleep(time.Millisecond)
		}
		if reads := c.reads.Load(); reads != 11 {
			c.t.Errorf("got %d reads in 10 s, want the first and one a second", reads)
		}
		synctest.Sleep(watchFor)
		c.reads.Store(0)
		synctest.Sleep(time.Hour)
		if reads := c.reads.Load(); reads != 3600 {
			c.t.Errorf("got %d reads in an hour without demand, want one a second", reads)
		}
		c.sold.Store(5)
		c.want("after a pause and a restore", fresh(5))
	})
}

func TestSlowOrFailingLedger(t *testing.T) {
	withCache(t, 900*time.Millisecond, func(c *cached) {
		c.want("at first", Reading{})
		c.sold.Store(2)
		synctest.Sleep(maxAge)
		c.want("after a sale elsewhere", fresh(2))
		c.down.Store(true)
		synctest.Sleep(maxAge)
		c.want("during an outage", Reading{Usage: Usage{Sold: 2}})
		c.down.Store(false)
		synctest.Sleep(maxAge)
		c.want("after it", fresh(2))
	})
}

// The sales drift through all phases of the reads, which may or may not include them.
func TestOwnSalesCountAtOnceAndOnce(t *testing.T) {
	withCache(t, 70*time.Millisecond, func(c *cached) {
		c.want("at first", fresh(0))
		for i := range time.Duration(500) {
			record := c.BeginSale([]Hold{{Key: "sku:SHOE", Quantity: 2}, {Key: "SHOE", Quantity: 1}})
			synctest.Sleep(i % 3 * 17 * time.Millisecond)
			sold := c.sold.Add(2)
			synctest.Sleep(i % 7 * 19 * time.Millisecond)
			record()
			c.want("right after the sale", fresh(sold))
			synctest.Sleep(31 * time.Millisecond)
			c.want("later", fresh(sold))
		}
	})
}

func TestCacheIsBounded(t *testing.T) {
	withCache(t, 0, func(c *cached) {
		c.sold.Store(1)
		skus := make([]string, 100)
		for request := range 3 * maxCached / len(skus) {
			for i := range skus {
				skus[i] = fmt.Sprint(request, "-", i)
			}
			c.Read(c.t.Context(), skus)
			c.want("among invented SKUs", fresh(1))
		}
		if len(c.entries) != maxCached {
			c.t.Errorf("got %d entries, want %d", len(c.entries), maxCached)
		}
	})
}

func TestDistantLedgerAfterAPause(t *testing.T) {
	withCache(t, 300*time.Millisecond, func(c *cached) {
		for i := range 2 * maxIdle {
			c.Read(c.t.Context(), []string{fmt.Sprint(i)})
		}
		c.want("at first", Reading{})
		synctest.Sleep(2 * watchFor)
		c.sold.Store(10)
		synctest.Sleep(3 * time.Second)
		if batch := c.batch.Load(); batch != maxIdle {
			c.t.Errorf("got a read of %d idle SKUs, want %d", batch, maxIdle)
		}
		c.want("after a sell-out elsewhere", fresh(10))
	})
}

func TestDistantLedgerBeforeTheFirstShopper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listed := func() iter.Seq2[string, int64] { return maps.All(map[string]int64{"SHOE": 10}) }
		c := &cached{Cache: NewCache(listed), t: t, delay: 300 * time.Millisecond}
		go c.Run(t.Context(), c.ProductUsages)
		c.sold.Store(10)
		synctest.Sleep(3 * time.Second)
		c.want("after a sell-out elsewhere", fresh(10))
	})
}
