//go:build e2e

package checkout

import (
	"bytes"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestLedgerGone pauses and then kills the ledger while shoppers add to carts and buy. Adds must keep working, and each
// purchase must be sold exactly once.
func TestLedgerGone(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	ledger := pgtest.Start(t)
	c := harness.NewCluster(t, 2, "", "--ledger-url", ledger.URL)
	outage := time.Second
	if *ledgerFull {
		outage = 30 * time.Second
	}
	r := &buyerLoad{t: t}
	ctx, stop := context.WithCancel(t.Context())
	var shoppers sync.WaitGroup
	t.Cleanup(shoppers.Wait)
	for i := range 4 {
		shoppers.Go(func() { r.shop(ctx, c.Node(i%2).Process) })
	}
	grows := func(what string, n *atomic.Int64, atLeast time.Duration) {
		from, since := n.Load(), time.Now()
		harness.Await(t, what, func() bool { return t.Failed() || n.Load() >= from+4 && time.Since(since) >= atLeast })
	}
	grows("checkouts are completed", &r.sold, 0)
	ledger.Pause(t)
	grows("checkouts are rejected", &r.rejected, outage/2)
	ledger.Resume(t)
	ledger.Kill(t)
	late := c.Launch()
	harness.Await(t, "a node started during the outage is ready", func() bool { return late.ReadyStatus() == http.StatusOK })
	grows("checkouts are rejected", &r.rejected, outage/2)
	ledger.Restart(t)
	grows("checkouts are completed again", &r.sold, 0)
	stop()
	shoppers.Wait()

	for _, b := range r.buyers {
		if states := late.CheckoutStates(b.Purchase); states != "completed" {
			t.Errorf("cart %s: got checkouts %q, want one completed", b.Cart, states)
		}
		late.AwaitUnits(b.Purchase, b.added)
	}
	t.Logf("%d sales and %d rejections, with an add before each request", r.sold.Load(), r.rejected.Load())
}

// buyerLoad is a workload of shoppers that retry each checkout until it is completed.
type buyerLoad struct {
	t              *testing.T
	sold, rejected atomic.Int64
	mu             sync.Mutex
	buyers         []*retryingBuyer
}

type retryingBuyer struct {
	harness.Purchase
	added int // units added after the checkout's context
}

func (r *buyerLoad) shop(ctx context.Context, at *harness.Process) {
	for ctx.Err() == nil && !r.t.Failed() {
		b := &retryingBuyer{Purchase: harness.PurchaseOf(r.write(at, "/v1/carts", harness.TwoTees))}
		opened := r.retry(b, at, b.Path()+"/checkout", "", b.Opening...)
		r.retry(b, at, harness.CompletionPath(opened.Cart.ID), "{}")
		r.sold.Add(1)
		r.mu.Lock()
		r.buyers = append(r.buyers, b)
		r.mu.Unlock()
	}
}

// write sends a cart write, which must succeed on the first attempt.
func (r *buyerLoad) write(at *harness.Process, path, body string) harness.Response {
	a, err := at.Call("POST", path, body)
	if err != nil || a.Status/100 != 2 {
		r.t.Errorf("%s: %d %s %v", path, a.Status, a.Body, err)
	}
	return a
}

// retry repeats a checkout request until it succeeds, and adds a unit to the cart before each attempt.
func (r *buyerLoad) retry(b *retryingBuyer, at *harness.Process, path, body string, headers ...string) harness.Response {
	for pace := time.Tick(25 * time.Millisecond); !r.t.Failed(); <-pace {
		r.write(at, b.Path()+"/line-items", `{"sku":"TEE-RED"}`)
		b.added++
		switch a, err := at.Call("POST", path, body, headers...); {
		case a.Status/100 == 2:
			return a
		case a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/checkout-unavailable" || a.Header.Get("Retry-After") == "":
			r.t.Errorf("%s: %d %s %v", path, a.Status, a.Body, err)
		}
		r.rejected.Add(1)
	}
	return harness.Response{}
}

// TestLedgerFailsOver promotes a standby that missed a sale, and checks that the sold units cannot be sold again.
func TestLedgerFailsOver(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	primary := pgtest.Start(t)
	before := harness.StartOn(t, "--database-url", primary.URL)
	u := before.NewPurchase()
	more := harness.PurchaseOf(harness.Expect(t, http.StatusOK, before, "POST", u.Path()+"/line-items", `{"sku":"MUG"}`))
	secondTab := harness.Expect(t, http.StatusCreated, before, "POST", u.Path()+"/checkout", "", more.Opening...).Cart.ID
	before.Kill()
	standby := primary.Standby(t)
	standby.Stop(t)

	c := harness.NewCluster(t, 2, primary.Either(standby))
	sold := c.Node(0).Pay(u)
	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	if a := harness.Expect(t, http.StatusConflict, c.Node(1).Process, "POST", harness.CompletionPath(secondTab), "{}"); !bytes.Contains(a.Body, []byte(sold)) {
		t.Errorf("the conflict does not name checkout %s: %s", sold, a.Body)
	}
	c.Node(1).AwaitUnits(u, 1)
}
