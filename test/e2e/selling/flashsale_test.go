//go:build e2e

package selling

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	flashShoppers = 500
	// flashWorkers is how many shoppers the storefront serves at once.
	flashWorkers = 32
	// troubledPayments is the number of payments among which some are declined, abandoned or late. The later ones succeed,
	// so that the sale ends.
	troubledPayments = 75
)

// TestFlashSale sells a limited product, a single-use code and a gift card in two regions, while nodes are killed and the
// ledger fails over to its synchronous standby.
func TestFlashSale(t *testing.T) {
	harness.Build(t)
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	harness.NoError(t, pgtest.Exec(primary.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'"))
	harness.NoError(t, pgtest.Exec(primary.URL, "SELECT pg_reload_conf()"))
	harness.Await(t, "the standby is synchronous", func() bool {
		return harness.Query(t, primary.URL, "SELECT count(*)::TEXT FROM pg_stat_replication WHERE sync_state = 'sync'") == "1"
	})

	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	s := &flashSale{t: t, ctx: ctx, random: testutil.Rand(t), shop: startFlashShop(t), workers: make(chan struct{}, flashWorkers)}
	specs := []harness.RegionOn{{Name: "eu", Database: pgtest.New(t)}, {Name: "us", Database: pgtest.New(t)}}
	args := append(s.shop.args, "--ledger-url", primary.Either(standby), "--ledger-timeout", "5s", "--checkout-ttl", "5s")
	s.regions = harness.StartRegions(t, 2, specs, args...)
	harness.AwaitRegions(t, s.regions)

	var shoppers, backOffice sync.WaitGroup
	defer backOffice.Wait()
	defer shoppers.Wait()
	defer cancel()
	backOffice.Go(s.handleExpiries)
	for i := range flashShoppers {
		shoppers.Go(func() { s.buy(i) })
	}
	eu, us := s.regions[0], s.regions[1]
	for i, fault := range []func(){eu.Node(1).Kill, func() { primary.Kill(t); standby.Promote(t) }, us.Node(0).Kill} {
		harness.Await(t, "more payments have started", func() bool { return s.payments.Load() >= int64(15*(i+1)) })
		fault()
	}
	eu.Replace(1)
	us.Replace(0)
	shoppers.Wait()
	if ctx.Err() != nil {
		t.Fatal("the sale did not end")
	}

	harness.Eventually(t, s.checkSoldOut)
	t.Logf("%d payments, of which %d were abandoned and %d reported late; %d refusals",
		s.payments.Load(), s.abandoned.Load(), s.late.Load(), s.refusals.Load())
	if s.abandoned.Load() == 0 || s.late.Load() == 0 {
		t.Error("want both abandoned and late payments")
	}
}

// flashSale is the storefront and the payment provider of TestFlashSale.
type flashSale struct {
	t       *testing.T
	ctx     context.Context
	random  *rand.Rand
	shop    *flashShop
	regions []*harness.Cluster
	workers chan struct{}
	// charged is the provider's record. It maps a payment to true once it is charged, or to false once it is canceled.
	charged sync.Map

	payments, abandoned, late, refusals atomic.Int64
}

type payment struct {
	checkout string
	attempt  int
}

// send retries a request at random nodes until it has a definite response. That response is empty if the test has ended.
func (s *flashSale) send(method, path, body string, headers ...string) harness.Response {
	headers = append(headers, "Idempotency-Key", cryptorand.Text())
	for s.ctx.Err() == nil {
		a, err := s.regions[s.random.IntN(2)].Node(s.random.IntN(2)).Call(method, path, body, headers...)
		if err == nil && a.Status != http.StatusServiceUnavailable {
			return a
		}
		retry.Sleep(s.ctx, 100*time.Millisecond)
	}
	return harness.Response{}
}

func (s *flashSale) wantSuccess(a harness.Response, what string) {
	if a.Status >= 300 {
		s.t.Errorf("%s: %d %s", what, a.Status, a.Body)
	}
}

// buy is one shopper. Those with a code drop it once it is used up, or use it for a mug if the shoes are gone first.
func (s *flashSale) buy(shopper int) {
	w := &wish{sku: limitedSKU, code: map[int]string{0: singleUseCode, 1: giftCard}[shopper%5]}
	for s.ctx.Err() == nil && !s.t.Failed() {
		s.workers <- struct{}{}
		refusal := s.try(w)
		<-s.workers
		switch {
		case refusal == nil:
			return
		case *refusal.PaymentsPending:
			retry.Sleep(s.ctx, 2*time.Second+testutil.Duration(s.random, 4*time.Second))
		case w.sku != limitedSKU || w.code == "":
			return
		case refusal.DiscountCode != nil:
			w = &wish{sku: limitedSKU}
		default:
			w = &wish{sku: "MUG", code: w.code}
		}
	}
}

// wish is what a shopper tries to buy.
type wish struct {
	sku, code string
	cart      harness.Response // empty before the first try
}

var tryLater = &client.Message{PaymentsPending: new(true)}

// try opens a checkout and pays for it. It returns the reason if the payment could not start.
func (s *flashSale) try(w *wish) (refusal *client.Message) {
	if w.cart.Status == 0 {
		w.cart = s.send("POST", "/v1/carts", fmt.Sprintf(`{"currency":"EUR","line_items":[{"sku":%q}]}`, w.sku))
		if w.code != "" {
			w.cart = s.sendForCart(w.cart, "PUT", "/discount-codes/"+w.code, "")
		}
		s.wantSuccess(w.cart, "filling a cart")
	}
	total := int64(flashPrice)
	if w.code != "" {
		total -= flashDiscount
	}
	opened := s.sendForCart(w.cart, "POST", "/checkout", harness.ExpectedTotal(total))
	if quote := opened.Problem.Quote; quote != nil {
		for _, m := range quote.Messages {
			if m.Code == "hold_unavailable" {
				s.refusals.Add(1)
				return &m
			}
		}
	}
	s.wantSuccess(opened, "opening")

	started := s.send("POST", "/v1/checkouts/"+opened.Cart.ID+"/payments", "")
	switch strings.TrimPrefix(started.Problem.Type, "/problems/") {
	case "hold-unavailable":
		s.refusals.Add(1)
		return &client.Message{PaymentsPending: started.Problem.PaymentsPending, DiscountCode: started.Problem.DiscountCode}
	case "checkout-closed", "payment-pending": // it has expired, or a request without a response has started an attempt
		return tryLater
	}
	s.wantSuccess(started, "starting a payment")
	var attempt client.Payment
	if json.Unmarshal(started.Body, &attempt) == nil {
		s.pay(payment{opened.Cart.ID, attempt.Attempt})
	}
	return nil
}

func (s *flashSale) sendForCart(seen harness.Response, method, route, body string) harness.Response {
	return s.send(method, "/v1/carts/"+seen.Cart.ID+route, body, "Cart-Context", seen.Header.Get("Cart-Context"))
}

// pay plays the shopper's part of a payment that has started.
func (s *flashSale) pay(p payment) {
	fate := "paid"
	if n := s.payments.Add(1); n <= troubledPayments {
		fate = []string{"paid", "declined", "abandoned", "paid", "late"}[n%5]
	}
	switch fate {
	case "abandoned":
		return
	case "late": // the shop learns of the charge only after the checkout has expired
		s.charged.LoadOrStore(p, true)
		return
	case "paid":
		s.charged.LoadOrStore(p, true)
	}
	s.settle(p)
}

// settle completes the checkout if p was charged, and reports that. Otherwise it cancels p and fails its attempt.
func (s *flashSale) settle(p payment) (completed bool) {
	if charged, _ := s.charged.LoadOrStore(p, false); charged.(bool) {
		s.wantSuccess(s.send("POST", harness.CompletionPath(p.checkout), fmt.Sprintf(`{"attempt":%d}`, p.attempt)), "completing a pending attempt")
		return true
	}
	s.wantSuccess(s.send("POST", fmt.Sprintf("/v1/checkouts/%s/payments/%d/fail", p.checkout, p.attempt), ""), "failing an attempt")
	return false
}

// handleExpiries settles the pending payments that checkout.expired reports.
func (s *flashSale) handleExpiries() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case p := <-s.shop.expired:
			if s.settle(p) {
				s.late.Add(1)
			} else {
				s.abandoned.Add(1)
			}
		}
	}
}

// checkSoldOut returns an error unless the ledger, the shop's orders and the provider agree that exactly the limits were sold.
func (s *flashSale) checkSoldOut() error {
	for key, limit := range flashLimits {
		usage := harness.Decode[client.HoldUsage](s.t, s.send("GET", "/v1/holds?key="+key, ""))
		if usage.Sold != limit || usage.Pending != 0 {
			return fmt.Errorf("the ledger has %+v, want %d sold", usage, limit)
		}
	}
	orders, ordered := s.shop.totals()
	if !maps.Equal(ordered, flashLimits) {
		return fmt.Errorf("the orders add up to %v, want %v", ordered, flashLimits)
	}
	charges := 0
	for _, charged := range s.charged.Range {
		if charged.(bool) {
			charges++
		}
	}
	if charges != orders {
		return fmt.Errorf("got %d charges for %d orders", charges, orders)
	}
	return nil
}
