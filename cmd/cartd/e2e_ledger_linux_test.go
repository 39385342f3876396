package main

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
)

// TestLedgerGone has the ledger hang, and then crash, while shoppers add and buy.
func TestLedgerGone(t *testing.T) {
	t.Parallel()
	build(t)
	ledger := pgtest.Start(t)
	c := newCluster(t, 2, "", "--ledger-url", ledger.URL)
	away := time.Second
	if *ledgerFull {
		away = 30 * time.Second
	}
	r := &rush{t: t}
	ctx, stop := context.WithCancel(t.Context())
	var shoppers sync.WaitGroup
	t.Cleanup(shoppers.Wait)
	for i := range 4 {
		shoppers.Go(func() { r.shop(ctx, c.node(i%2).process) })
	}
	grows := func(what string, n *atomic.Int64, atLeast time.Duration) {
		from, since := n.Load(), time.Now()
		await(t, what, func() bool { return t.Failed() || n.Load() >= from+4 && time.Since(since) >= atLeast })
	}
	grows("something is sold", &r.sold, 0)
	ledger.Pause(t)
	grows("checkouts are refused", &r.refused, away/2)
	ledger.Resume(t)
	ledger.Kill(t)
	late := c.launch()
	await(t, "a node that starts meanwhile is ready", func() bool { return late.readyStatus() == http.StatusOK })
	grows("checkouts are refused", &r.refused, away/2)
	ledger.Restart(t)
	grows("checkouts go on", &r.sold, 0)
	stop()
	shoppers.Wait()

	for _, b := range r.buyers {
		if states := late.checkoutStates(b.purchase); states != "completed" {
			t.Errorf("the checkouts of cart %s are %q", b.cart, states)
		}
		late.awaitUnits(b.purchase, b.added)
	}
	t.Logf("%d sales, %d refusals, and an add before each request", r.sold.Load(), r.refused.Load())
}

// rush is shoppers who insist on buying.
type rush struct {
	t             *testing.T
	sold, refused atomic.Int64
	mu            sync.Mutex
	buyers        []*insistentBuyer
}

type insistentBuyer struct {
	purchase
	added int // since she saw her cart
}

func (r *rush) shop(ctx context.Context, at *process) {
	for ctx.Err() == nil && !r.t.Failed() {
		b := &insistentBuyer{purchase: purchaseOf(r.write(at, "/v1/carts", twoTees))}
		opened := r.insist(b, at, b.path()+"/checkout", "", b.opening...)
		r.insist(b, at, completion(opened.cart.ID), "{}")
		r.sold.Add(1)
		r.mu.Lock()
		r.buyers = append(r.buyers, b)
		r.mu.Unlock()
	}
}

// write makes a request for a cart, which has one try.
func (r *rush) write(at *process, path, body string) answer {
	a, err := at.call("POST", path, body)
	if err != nil || a.status/100 != 2 {
		r.t.Errorf("%s: %d %s %v", path, a.status, a.body, err)
	}
	return a
}

// insist repeats a request for a checkout until it is served, and adds to the cart before each try.
func (r *rush) insist(b *insistentBuyer, at *process, path, body string, headers ...string) answer {
	for pace := time.Tick(25 * time.Millisecond); !r.t.Failed(); <-pace {
		r.write(at, b.path()+"/line-items", `{"sku":"TEE-RED"}`)
		b.added++
		switch a, err := at.call("POST", path, body, headers...); {
		case a.status/100 == 2:
			return a
		case a.status != http.StatusServiceUnavailable || a.problem.Type != "/problems/checkout-unavailable" || a.header.Get("Retry-After") == "":
			r.t.Errorf("%s: %d %s %v", path, a.status, a.body, err)
		}
		r.refused.Add(1)
	}
	return answer{}
}

func TestDifferentLedgersSellNothing(t *testing.T) {
	t.Parallel()
	build(t)
	key, ledger := newKey(t), pgtest.New(t)
	region := func(name, ledger string, more ...string) *clusterNode {
		return newClusterWith(t, key, 1, pgtest.New(t), append(more, "--region", name, "--wan-listen", "127.0.0.1:0", "--ledger-url", ledger)...).node(0)
	}
	eu := region("eu", ledger)
	u := eu.newPurchase()
	id := expect(t, http.StatusCreated, eu.process, "POST", u.path()+"/checkout", "", u.opening...).cart.ID
	us := region("us", pgtest.New(t), "--join-wan", eu.wan)
	for _, n := range []*clusterNode{eu, us} {
		await(t, "/readyz and the log say why", func() bool {
			const why = "the ledgers differ"
			admin := member{process: process{t: t, admin: n.admin}}
			return strings.Contains(admin.get("/readyz"), why) && strings.Contains(n.output(), why)
		})
		other := n.newPurchase()
		for _, a := range []answer{n.must("POST", other.path()+"/checkout", "", other.opening...), n.must("POST", completion(id), "{}")} {
			if a.problem.Type != "/problems/checkout-unavailable" {
				t.Errorf("%d %s", a.status, a.body)
			}
		}
	}
	us.terminate()
	us = region("us", ledger, "--join-wan", eu.wan)
	expect(t, http.StatusOK, us.process, "POST", completion(id), "{}")
	eu.awaitUnits(u, 0)
	eu.pay(eu.newPurchase())
}

// TestLedgerFailsOver promotes a standby of the region's database that has missed a sale.
func TestLedgerFailsOver(t *testing.T) {
	t.Parallel()
	build(t)
	primary := pgtest.Start(t)
	before := startOn(t, "--database-url", primary.URL)
	u := before.newPurchase()
	more := purchaseOf(expect(t, http.StatusOK, before, "POST", u.path()+"/line-items", `{"sku":"MUG"}`))
	secondTab := expect(t, http.StatusCreated, before, "POST", u.path()+"/checkout", "", more.opening...).cart.ID
	before.kill()
	standby := primary.Standby(t)
	standby.Stop(t)

	c := newCluster(t, 2, primary.Either(standby))
	sold := c.node(0).pay(u)
	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	if a := expect(t, http.StatusConflict, c.node(1).process, "POST", completion(secondTab), "{}"); !bytes.Contains(a.body, []byte(sold)) {
		t.Errorf("not sold by %s: %s", sold, a.body)
	}
	c.node(1).awaitUnits(u, 1)
}
